using System.Buffers;
using System.Text;
using HarmonyDB.Server.Json;
using Xunit;

namespace HarmonyDB.Server.Tests;

public sealed class JsonObjectEndTests
{
    [Fact]
    public void Object_InAnyTwoPieces_EndsWhereItEndsAndIsLookedAtOnce()
    {
        const string Object = """ {"a":{"}\"\\":[{},"{\\\""]},"b":"\\"}""";
        for (var first = 0; first < Object.Length; first++)
        {
            var text = Encoding.UTF8.GetBytes(Object + "{}");
            var end = default(JsonObjectEnd);
            Assert.False(end.TryFind(new ReadOnlySequence<byte>(text, 0, first), out _));
            Assert.Equal(first > 1, end.IsInside);

            // A rescan of these bytes would find an end. A backslash has to wait for the character that it escapes.
            text.AsSpan(0, Math.Max(0, first - 1)).Fill((byte)'}');
            Assert.True(end.TryFind(new ReadOnlySequence<byte>(text), out var found));
            Assert.Equal(Object.Length, found.GetInteger());
            Assert.False(end.IsInside);
        }
    }

    [Theory]
    [InlineData("nonsense")]
    [InlineData(" [")]
    [InlineData("}")]
    public void WhatIsNoObject_EndsAtOnce(string text) =>
        Assert.True(default(JsonObjectEnd).TryFind(new ReadOnlySequence<byte>(Encoding.UTF8.GetBytes(text)), out _));
}
