using System.Collections;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using HarmonyDB.Messages;
using HarmonyDB.Server.Client;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>An application encodes its commands itself. No values in them may stop a member.</summary>
[Trait("Speed", "Slow")]
public sealed class ArbitraryCommandTests(AuthNode node) : IClassFixture<AuthNode>
{
    private static readonly long[] Numbers = [0, 0, 1, 1, 2, 3, -1, int.MaxValue, long.MaxValue, long.MinValue];
    private static readonly byte[][] Texts = [[0], [1], [1], [2], [255], [1, 0], new byte[5000]];

    private readonly Random _random = new(1);

    [Fact]
    public async Task AnyCommand_IsAppliedOrRejected()
    {
        EtcdClient root = node.Connect("root");
        using EtcdStream<ConnectRequest, ConnectResponse> stream = await root.Transport.OpenAsync(
            node.Url, EtcdMethods.Connect, ConnectResponse.Parser, AuthNode.WaitLimit, default, new ConnectRequest(),
            goesOn: true);
        ulong cluster = (await node.Database.StatusAsync()).Header.ClusterId;
        List<ForwardedBatchAnswerMessage> outcomes = [];
        ulong sent = 0;

        for (int round = 0; round < 100; round++)
        {
            await SendAsync([new() { SessionRegister = new() }]);
            ulong session = outcomes[^1].Results[0].SessionId;
            await SendAsync(Enumerable.Range(0, 100).Select(_ => AnyCommand(session)));
        }

        Assert.Equal(["Applied", "Invalid"], outcomes.Select(o => $"{o.Outcome}").Distinct().Order());
        Assert.True(outcomes.Count(o => o.Results is [{ Txn.Results.Count: > 0 }]) > 50);
        await node.Database.HashKeyspaceAsync(0);
        Assert.Null((await node.Database.StatusAsync()).Damage);

        async Task SendAsync(IEnumerable<Command> commands)
        {
            foreach (Command command in commands)
            {
                ByteString bytes = new CommandBatch { Commands = { command } }.ToByteString();
                await stream.WriteAsync(
                    new() { Batch = new() { ClusterId = cluster, BatchId = ++sent, Payload = bytes } });
            }

            while ((ulong)outcomes.Count < sent)
            {
                outcomes.AddRange((await stream.ReadAsync().AsTask().WaitAsync(AuthNode.WaitLimit))!.Outcomes);
            }
        }
    }

    private Command AnyCommand(ulong session)
    {
        var command = (Command)AnyMessage(Command.Descriptor);
        if (_random.Next(2) == 0)
        {
            command.Txn = (TxnCommand)AnyMessage(TxnCommand.Descriptor);
        }

        command.Session?.Id = session;
        return command;
    }

    private IMessage AnyMessage(MessageDescriptor type)
    {
        IMessage message = type.Parser.ParseFrom(ByteString.Empty);
        IEnumerable<FieldDescriptor> fields = type.Fields.InFieldNumberOrder()
            .Where(field => field.ContainingOneof is null && (field.Name == "key" || _random.Next(5) < 2))
            .Concat(type.Oneofs.Select(oneof => oneof.Fields[_random.Next(oneof.Fields.Count)]));
        foreach (FieldDescriptor field in fields)
        {
            if (field.IsRepeated)
            {
                ((IList)field.Accessor.GetValue(message)).Add(AnyValue(field));
            }
            else
            {
                field.Accessor.SetValue(message, AnyValue(field));
            }
        }

        return message;
    }

    private object AnyValue(FieldDescriptor field)
    {
        long number = Numbers[_random.Next(Numbers.Length)];
        return field.FieldType switch
        {
            FieldType.Message => AnyMessage(field.MessageType),
            FieldType.Bytes => ByteString.CopyFrom(Texts[_random.Next(Texts.Length)]),
            FieldType.String => "a",
            FieldType.Bool => true,
            FieldType.Enum => Enum.ToObject(field.EnumType.ClrType, unchecked((int)number)),
            FieldType.Int32 => unchecked((int)number),
            FieldType.UInt32 => unchecked((uint)number),
            FieldType.UInt64 or FieldType.Fixed64 => unchecked((ulong)number),
            _ => number,
        };
    }
}
