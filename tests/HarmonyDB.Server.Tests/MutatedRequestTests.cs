using System.Collections;
using System.IO.Pipelines;
using System.Text;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Grpc;
using HarmonyDB.Server.Json;
using HarmonyDB.Server.Rpc;
using HarmonyDB.Server.Services;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>Seeded requests of every type, intact and mutated, through the gRPC and JSON readers.</summary>
public sealed class MutatedRequestTests
{
    private const int TimeoutMilliseconds = 60_000;
    private const int MaxMessageBytes = 1 << 20;

    private static readonly MessageDescriptor[] RequestTypes =
    [
        .. new[] { RpcReflection.Descriptor, LockReflection.Descriptor, ElectionReflection.Descriptor }
            .SelectMany(file => file.Services).SelectMany(service => service.Methods)
            .Select(method => method.InputType),
    ];

    private static readonly byte[][] Insertions =
    [
        .. "{ } [ ] \" \\ , : null 1e999999999999 -0 .5 \\ud800 \\u0000 = {} \"key\":".Split(' ')
        .Select(Encoding.ASCII.GetBytes),
        .. "00 ff c3 0b 0c 0affffffff07 0affffffff0f ffffffffffffffffffff".Split(' ').Select(Convert.FromHexString),
    ];

    [Theory(Timeout = TimeoutMilliseconds)]
    [InlineData(false)]
    [InlineData(true)]
    public Task IntactRequest_IsReadAsItWasWritten(bool isJson) => Task.Run(async () =>
    {
        var random = new Random(1);
        foreach (var type in RequestTypes.SelectMany(type => Enumerable.Repeat(type, 20)))
        {
            var message = Generate(random, type, depth: 0);
            Assert.Equal([message], await ReadAllAsync(random, isJson, Encode(message, isJson), message));
        }
    });

    [Theory(Timeout = TimeoutMilliseconds)]
    [InlineData(false, 2)]
    [InlineData(true, 3)]
    [Trait("Speed", "Slow")]
    public Task MutatedRequest_IsReadOrRejectedWithAStatus(bool isJson, int seed) => Task.Run(async () =>
    {
        const int Cases = 3_000;
        var (random, rejected) = (new Random(seed), 0);
        for (var i = 0; i < Cases; i++)
        {
            var message = Generate(random, i % 2 == 0 ? TxnRequest.Descriptor : Pick(random, RequestTypes), depth: 0);
            var body = Mutate(random, Encode(message, isJson), isJson);
            try
            {
                (await ReadAllAsync(random, isJson, body, message)).ForEach(read => (read as TxnRequest)?.ToRequest());
            }
            catch (GrpcStatusException)
            {
                rejected++;
            }
            catch (Exception exception)
            {
                Assert.Fail($"case {i}, {message.Descriptor.Name} {Convert.ToHexString(body)}: {exception}");
            }
        }

        Assert.InRange(rejected, Cases / 10, Cases - (Cases / 50));
    });

    [Theory(Timeout = TimeoutMilliseconds)]
    [InlineData(false, "{")] // starts an unknown protobuf group
    [InlineData(true, "{\"x\":[")]
    [InlineData(true, "{\"success\":[{\"request_txn\":")]
    public async Task EndlesslyNestedRequest_IsRejectedWithAStatus(bool isJson, string level)
    {
        var body = Encoding.ASCII.GetBytes(string.Concat(Enumerable.Repeat(level, MaxMessageBytes / level.Length)));
        await Assert.ThrowsAsync<GrpcStatusException>(
            () => ReadAllAsync(new Random(4), isJson, isJson ? body : ServerFixture.Frame(body), new TxnRequest()));
    }

    private static Task<List<IMessage>> ReadAllAsync(Random random, bool isJson, byte[] body, IMessage like)
    {
        var http = new DefaultHttpContext();
        var reader = PipeReader.Create(
            new MemoryStream(body), new(bufferSize: 1 << random.Next(4, 13), minimumReadSize: 1));
        http.Features.Set<IRequestBodyPipeFeature>(new Body(reader));
        var budget = new PartialMessageBudget(MaxMessageBytes, TimeSpan.FromMinutes(1));
        RpcCall call = isJson
            ? new JsonCall(http, true, MaxMessageBytes, budget)
            : new GrpcCall(http, MaxMessageBytes, budget);
        return ReadAsAsync(call, (dynamic)like.Descriptor.Parser);
    }

    private static async Task<List<IMessage>> ReadAsAsync<T>(RpcCall call, MessageParser<T> parser)
        where T : class, IMessage<T>
    {
        var messages = new List<IMessage>();
        while (await call.ReadAsync(parser) is { } message)
        {
            messages.Add(message);
        }

        return messages;
    }

    private static byte[] Encode(IMessage message, bool isJson) => isJson
        ? Encoding.UTF8.GetBytes(JsonFormatter.Default.Format(message))
        : ServerFixture.Frame(message.ToByteArray());

    private static byte[] Mutate(Random random, byte[] original, bool isJson)
    {
        // Mostly inside an intact frame, or few mutations would get past its length.
        var isInFrame = !isJson && random.Next(5) > 0;
        var bytes = original.Skip(isInFrame ? GrpcFrame.PrefixBytes : 0).ToList();
        for (var edits = random.Next(1, 4); edits > 0; edits--)
        {
            var at = random.Next(bytes.Count + 1);
            var length = Math.Min(random.Next(1, 12), bytes.Count - at);
            switch (random.Next(4))
            {
                case 0 when length > 0:
                    bytes[at] ^= (byte)(1 << random.Next(8));
                    break;
                case 1:
                    bytes.RemoveRange(at, length);
                    break;
                case 2:
                    bytes.InsertRange(random.Next(bytes.Count + 1), bytes.GetRange(at, length));
                    break;
                default:
                    bytes.InsertRange(at, Pick(random, Insertions));
                    break;
            }
        }

        return isInFrame ? ServerFixture.Frame([.. bytes]) : [.. bytes];
    }

    private static IMessage Generate(Random random, MessageDescriptor type, int depth)
    {
        var message = type.Parser.ParseFrom(ByteString.Empty);
        foreach (var field in type.Fields.InDeclarationOrder().Where(_ => random.Next(depth + 2) < 2 && depth < 6))
        {
            object value = field.FieldType switch
            {
                FieldType.Message => Generate(random, field.MessageType, depth + 1),
                FieldType.Enum => Enum.ToObject(field.EnumType.ClrType, Pick(random, field.EnumType.Values).Number),
                FieldType.Bytes => ByteString.CopyFrom(Pick(random, Insertions)),
                FieldType.String => "é \"😀\"\n",
                FieldType.Bool => true,
                FieldType.Int64 => random.NextInt64(long.MinValue, long.MaxValue) >> random.Next(64),
                FieldType.UInt64 => ~(ulong)random.NextInt64() >> random.Next(64),
                FieldType.UInt32 => (uint)random.Next(),
                _ => random.Next(),
            };
            if (field.IsRepeated)
            {
                ((IList)field.Accessor.GetValue(message)).Add(value);
            }
            else
            {
                field.Accessor.SetValue(message, value);
            }
        }

        if (message is Compare { TargetUnionCase: not Compare.TargetUnionOneofCase.None } compare)
        {
            compare.Target = (Compare.Types.CompareTarget)((int)compare.TargetUnionCase - Compare.VersionFieldNumber);
        }

        return message;
    }

    private static T Pick<T>(Random random, IList<T> values) => values[random.Next(values.Count)];

    private sealed record Body(PipeReader Reader) : IRequestBodyPipeFeature;
}
