using System.Net.Sockets;
using HarmonyDB.Cli.CommandLine;

namespace HarmonyDB.Cli.Commands;

/// <summary>systemd's readiness protocol. Units for etcd have <c>Type=notify</c>, and time out without it.</summary>
internal static class ServiceManager
{
    /// <summary>Reports that the node serves, if a service manager has asked for that.</summary>
    public static void NotifyReady(CommandHost host)
    {
        if (OperatingSystem.IsWindows() || host.EnvironmentVariable("NOTIFY_SOCKET") is not [var first, .. var rest])
        {
            return;
        }

        try
        {
            using var socket = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
            socket.Blocking = false;
            socket.SendTo("READY=1"u8, new UnixDomainSocketEndPoint($"{(first == '@' ? '\0' : first)}{rest}"));
        }
        catch (Exception exception) when (exception is SocketException or ArgumentException)
        {
            host.Terminal.WriteRemark($"warning: NOTIFY_SOCKET cannot be notified: {exception.Message}");
        }
    }
}
