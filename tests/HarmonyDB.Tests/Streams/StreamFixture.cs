using System.Runtime.CompilerServices;
using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;
using HarmonyDB.Streams;
using HarmonyDB.Tests.Keyspace;
using Xunit;

namespace HarmonyDB.Tests.Streams;

/// <summary>The event streams of one state machine, without a cluster. Each command is a log entry.</summary>
internal sealed class StreamFixture : IDisposable
{
    /// <summary>Small, so that uploads have many chunks.</summary>
    public const int MaxRequestBytes = 8 << 10;

    private readonly Lock _gate = new();

    public StreamFixture(int clusterVersion = ClusterVersion.V2)
    {
        NodeIdentity self = new("n1", "127.0.0.1:4053", [], Guid.Empty, 0, 0) { SupportedVersion = clusterVersion };
        using ApplyBatch batch = Keyspace.StateMachine.BeginApply();
        batch.ApplyConfiguration(1, ClusterConfiguration.Initial(7, [self]).ToPayload());
        batch.Commit();
    }

    public KeyspaceFixture Keyspace { get; } = new();

    public int RequestLimit { get; init; } = MaxRequestBytes;

    /// <summary>The entries so far.</summary>
    public List<CommandBatch> Log { get; } = [];

    /// <summary>Called before each command is applied.</summary>
    public Action<StreamCommand>? BeforeWrite { get; set; }

    /// <summary>Called after each page is read.</summary>
    public Action<StreamQuery>? AfterPage { get; set; }

    public IEventStreams Journal(string name = "") =>
        new EventStreams(new(RequestLimit, (command, _, token) => WriteAsync(command, token), ReadAsync), name);

    public StreamResult Apply(StreamCommand command)
    {
        lock (_gate)
        {
            Log.Add(new CommandBatch { Commands = { new Command { Stream = command.Clone() } } });
            return Keyspace.Apply([Log[^1]])[0].Stream;
        }
    }

    /// <summary>Frees all space that can be freed.</summary>
    /// <returns>How many steps that took.</returns>
    public int Sweep()
    {
        int steps = 1;
        while (Apply(new StreamCommand { Sweep = true }).Outcome == StreamResult.Types.Outcome.Unfinished)
        {
            steps++;
        }

        return steps;
    }

    /// <summary>The trees that have keys.</summary>
    public StreamTree[] UsedTrees()
    {
        using ReadTransaction read = Keyspace.Store.BeginRead();
        return [.. Enum.GetValues<StreamTree>().Where(tree => !new TreeView(read, StreamLayout.NameOf(tree)).IsEmpty)];
    }

    public void AssertHashIsOfContent()
    {
        using ReadTransaction read = Keyspace.Store.BeginRead();
        Assert.Equal(KeyspaceReader.ComputeHash(read, CancellationToken.None).Value, KeyspaceReader.Hash(read).Value);
        Keyspace.CheckFragments();
    }

    public void Dispose() => Keyspace.Dispose();

    private Task<StreamResult> WriteAsync(StreamCommand command, CancellationToken cancellationToken)
    {
        lock (_gate)
        {
            BeforeWrite?.Invoke(command);
            Assert.InRange(command.CalculateSize(), 0, RequestLimit);
            return Task.FromResult(Apply(command));
        }
    }

    private async IAsyncEnumerable<StreamPage> ReadAsync(
        StreamQuery query, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        for (StreamPage? page = null; page is not { IsLast: true }; query = query.Continue(page))
        {
            using (ReadTransaction read = Keyspace.Store.BeginRead())
            {
                page = StreamPage.Parser.ParseFrom(
                    StreamPageReader.Read(read, query, Keyspace.StateMachine.DeferredIndex).ToByteArray());
                Assert.Equal(page, StreamPageReader.Read(read, query));
            }

            AfterPage?.Invoke(query);
            yield return await Task.FromResult(page).WaitAsync(cancellationToken);
        }
    }
}
