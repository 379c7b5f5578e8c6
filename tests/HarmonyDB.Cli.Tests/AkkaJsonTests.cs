using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Akka.Actor;
using HarmonyDB.Cli.Commands.Sql;
using Xunit;

namespace HarmonyDB.Cli.Tests;

public sealed class AkkaJsonTests
{
    private readonly AkkaJson _json = new();

    [Fact]
    [Trait("Speed", "Slow")]
    public void WhatAkkaWrites_EqualsPlainJson_AndSurvivesCorruption()
    {
        using var system = ActorSystem.Create("json", "akka { loglevel = OFF, stdout-loglevel = OFF }");
        List<int> shared = [1, -2];
        var value = new Sold<int>(
            42, long.MaxValue, 1.5f, 0.30m, "{\"$\":\"I1\"} é", [7], shared, shared, new() { ["$"] = "I5" }, [255]);
        byte[] stored = system.Serialization.Serialize(value);

        Assert.True(_json.TryRead(stored));
        Assert.Equal(JsonSerializer.Serialize(value), JsonNode.Parse(_json.Plain)!.ToJsonString());
        Assert.Equal($"{typeof(Sold<>).FullName}[[System.Int32]]", AkkaJson.WithoutAssemblies(_json.Type!));

        var random = new Random(1);
        for (int i = 0; i < 2000; i++)
        {
            byte[] corrupt = [.. stored];
            corrupt[random.Next(corrupt.Length)] = (byte)random.Next(256);
            Assert.True(!_json.TryRead(corrupt) || _json.Plain is [(byte)'{', .., (byte)'}']);
        }
    }

    [Fact]
    public void AkkasSerializers_HaveTheIdsAndNumbersThatSqlReads()
    {
        using var system = ActorSystem.Create("numbers", """
            akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = remote }
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
            """);
        var numbers = (Akka.Serialization.SerializerWithStringManifest)system.Serialization.FindSerializerFor(1);

        Assert.Equal(1, system.Serialization.FindSerializerFor(new object()).Identifier);
        Assert.Equal(PayloadTable.PrimitiveSerializerId, numbers.Identifier);
        Assert.Matches("^(I|System.Int32) 01000000$", Stored(1));
        Assert.Matches("^(L|System.Int64) 0100000000000000$", Stored(1L));

        string Stored(object value) =>
            $"{AkkaJson.WithoutAssemblies(numbers.Manifest(value))} {Convert.ToHexString(numbers.ToBinary(value))}";
    }

    [Theory]
    [InlineData("""{"$":"I42"}""", "42")]
    [InlineData("""[{"$":"FNaN"},{"$":"Many"},{"$":"I1","b":{}}]""", """["NaN",{"$":"Many"},{"$":"I1","b":{}}]""")]
    [InlineData("""{"$id":"1","Self":{"$ref":"1"}}""", """{"Self":{"$ref":"1"}}""")]
    [InlineData("""{"Pay":{"$id":"2","$type":"Cash, App"}}""", """{"Pay":{"$type":"Cash, App"}}""")]
    [InlineData("\"\\ud800\"", null)]
    [InlineData("""[{"$":"M7"},{"$":"F1E+20"}]""", "[7.0,1E+20]")]
    [InlineData("{} {}", null)]
    [InlineData("", null)]
    public void OtherValues_AreKeptOrRejected(string stored, string? plain) => Assert.Equal(
        plain, _json.TryRead(Encoding.UTF8.GetBytes(stored)) ? Encoding.UTF8.GetString(_json.Plain) : null);

    private sealed record Sold<T>(
        T Count, long Id, float Weight, decimal Price, string Note, int[] Array, List<int> First, List<int> Again,
        Dictionary<string, string> Map, byte[] Bytes);
}
