using Akka.Event;
using HarmonyDB.Telemetry;
using Xunit;

namespace HarmonyDB.Tests.Telemetry;

public sealed class RemotingMessagesTests
{
    [Theory]
    [InlineData(
        "Tried to associate with unreachable remote address [akka.tcp://harmony@n3:4053]. "
        + "Address is now gated for 1000 ms, "
        + "all messages to this address will be delivered to dead letters. Reason: [Connection refused "
        + "tcp://harmony@n3:4053] ",
        "Cannot connect to the peer at n3:4053: Connection refused. Retrying.")]
    [InlineData(
        "AssociationError [akka.tcp://harmony@[::1]:1] -> akka.tcp://harmony@[::1]:2: Error [Connection refused "
        + "tcp://harmony@[::1]:2] []",
        "Cannot connect to the peer at [::1]:2: Connection refused. Retrying.")]
    [InlineData(
        "Association with remote system akka.ssl.tcp://harmony@n3:4053 has failed; address is now gated for 1000 ms. "
        + "Reason is: [Akka.Remote.EndpointDisassociatedException: Disassociated\n   at Akka.Remote]",
        "Lost the connection to the peer at n3:4053: the peer closed it, or stopped responding. Reconnecting.")]
    [InlineData(
        "Tried to associate with unreachable remote address [akka.tcp://harmony@n3:4053]. "
        + "Address is now gated for 1000 ms. "
        + "Reason: [Association failed with akka.tcp://harmony@n3:4053] Caused by: [System.TimeoutException: No "
        + "response.\n at X]",
        "Cannot connect to the peer at n3:4053: No response. Retrying.")]
    [InlineData("Disassociated", null)]
    [InlineData("Remoting started", "Remoting started")]
    public void RemotingsMessage_IsRestated_AndTheSameFromElsewhereIsNot(string text, string? expected)
    {
        Assert.Equal(
            expected, RemotingMessages.Restate(new Warning("remoting (akka://harmony)", GetType(), text))?.Message);
        Assert.Equal(text, RemotingMessages.Restate(new Warning("HarmonyDB", GetType(), text))?.Message);
    }
}
