using System.Text;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using Xunit;

namespace HarmonyDB.Tests.Streams;

/// <summary>What a repair's command does to the keys of projections. Event 2 of three has the tag t.</summary>
public sealed class ProjectionMarkerTests : IDisposable
{
    private const string State = "/harmony/projections/state/p/1/";
    private const string Marked = """{"events":"1","position":"2","repairs":["2"]}""";

    private readonly StreamFixture _fixture = new(ClusterVersion.V8);

    private IOwnStreams Streams => _fixture.Journal().Own();

    public void Dispose() => _fixture.Dispose();

    [Theory]
    [InlineData("""{"definition":{"kind":"read-model","journal":""},"position":"1"}""", true, false)]
    [InlineData("""{"definition":{"kind":"read-model","journal":""},"position":"2"}""", false, true)]
    [InlineData("""{"definition":{"kind":"read-model","journal":"","tag":"t"},"position":3}""", false, true)]
    [InlineData("""{"definition":{"kind":"read-model","journal":"","tag":"u"},"position":"1"}""", false, false)]
    [InlineData("""{"definition":{"kind":"read-model","journal":"other"},"position":"1"}""", false, false)]
    [InlineData("""{"definition":{"kind":"read-model","journal":""},"start":"2","position":"3"}""", false, false)]
    [InlineData("""{"definition":{"kind":"external","journal":""},"position":"1"}""", true, true)]
    [InlineData("""{"definition":{"kind":"external+tags","journal":"","tags":["s","t"]}}""", true, true)]
    [InlineData("""{"definition":{"kind":"external","journal":""},"position":"x"}""", false, false)]
    [InlineData("""{"definition":{"kind":"external","journal":"\ud800"}}""", false, false)]
    [InlineData("""{"definition":[]}""", false, false)]
    [InlineData("null", false, false)]
    [InlineData("", false, false)]
    public async Task Skip_RestartsThoseBeforeTheEvent_AndMarksThoseThatHandledIt(
        string checkpoint, bool isRestarted, bool isMarked)
    {
        long before = await BeginAsync(checkpoint);

        Assert.Equal(RepairOutcome.Done, (await RepairAsync(RepairKind.Skip)).Outcome);

        Assert.Equal(isRestarted, Get("owner") is null);
        Assert.Equal(isRestarted, Get("checkpoint")!.ModRevision > before);
        Assert.Equal(checkpoint, Text("checkpoint"));
        Assert.Equal(isMarked ? Marked : null, Text("repaired"));
        Assert.Equal(before + (isRestarted || isMarked ? 1 : 0), _fixture.Keyspace.StateMachine.Revision);
        _fixture.AssertHashIsOfContent();
    }

    [Theory]
    [InlineData("t", null, true, false)]
    [InlineData("t", null, false, true)]
    [InlineData("t", "t", true, false)]
    [InlineData("t", "u", true, true)]
    [InlineData("u", "u", true, true)]
    [InlineData("v", "u", false, false)]
    public async Task Replacement_ThatKeepsTheMeaning_ConcernsProjectionsOnlyByItsTags(
        string selected, string? newTag, bool keepsMeaning, bool isMarked)
    {
        await BeginAsync(Checkpoint(3, selected));
        var replacement = new EventReplacement(new byte[] { 1 }) { Tags = newTag is null ? null : [newTag] };

        await RepairAsync(RepairKind.Replace, replacement, new("test") { KeepsMeaning = keepsMeaning });

        Assert.Equal(isMarked ? Marked : null, Text("repaired"));
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(2, false)]
    public async Task Restart_EndsOnlyTheFailureOfTheRepairedEvent(int failed, bool stays)
    {
        await BeginAsync(Checkpoint(0));
        _fixture.Keyspace.Put($"{State}failure", $$"""{"position":"{{failed}}"}""");

        await RepairAsync(RepairKind.Skip);

        Assert.Equal(stays, Get("failure") is not null);
    }

    [Fact]
    public async Task DryRun_RejectedRepair_AndOneOfASkippedEvent_WriteNoKey()
    {
        await BeginAsync(Checkpoint(1));
        await RepairAsync(RepairKind.Skip);
        long before = _fixture.Keyspace.Put($"{State}checkpoint", Checkpoint(3)).Revision;

        await RepairAsync(RepairKind.Unskip, options: new("test") { IsDryRun = true });
        await Streams.RepairAsync(new(RepairKind.Unskip, [new(2, "another hash")], new("test")), default);
        await RepairAsync(RepairKind.Replace, new(new byte[] { 1 }));

        Assert.Equal(before, _fixture.Keyspace.StateMachine.Revision);
    }

    [Fact]
    public async Task Repair_BeforeVersion9_WritesNoKey()
    {
        long before = await BeginAsync(Checkpoint(3), ClusterVersion.V8);

        Assert.Equal(RepairOutcome.Done, (await RepairAsync(RepairKind.Skip)).Outcome);

        Assert.Equal(before, _fixture.Keyspace.StateMachine.Revision);
    }

    [Fact]
    public void Mark_IsBounded_AndThenStandsForEveryRepair()
    {
        OldEffects mark = OldEffects.None;
        Assert.False(mark.Contains("1"));

        foreach (int position in Enumerable.Range(1, 1000).Reverse().Prepend(1000))
        {
            mark = OldEffects.Read(mark.With(OldEffects.IdOf(position), [new(position, [])]).Encode());
        }

        Assert.Equal((1000, 1, 256), (mark.Events, mark.Position, mark.Repairs.Count));
        Assert.True(mark.Contains("1"));
    }

    [Fact]
    public void Repair_CanBeShownByReadsOfAnyKey() => Assert.Equal(
        KeyEffect.Any, OperationTable.KeyEffectOf(new Command { Stream = new() { Repair = new() } }));

    private static string Checkpoint(long position, string tag = "t") =>
        $$"""{"definition":{"kind":"read-model","journal":"","tag":"{{tag}}"},"position":"{{position}}"}""";

    private async Task<long> BeginAsync(string checkpoint, int version = ClusterVersion.V9)
    {
        _fixture.Keyspace.RaiseClusterVersion(version);
        await Streams.AppendAsync(new("a", [new(1, default), new(2, default) { Tags = ["t"] }, new(3, default)]));
        _fixture.Keyspace.Put($"{State}checkpoint", checkpoint);
        return _fixture.Keyspace.Put($"{State}owner", "node").Revision;
    }

    private async Task<RepairStepResult> RepairAsync(
        RepairKind kind, EventReplacement? replacement = null, RepairOptions? options = null)
    {
        StoredEvent seen = (await Streams.ReadAsync(new() { After = 1, IncludeSkipped = true }).FirstAsync())[0];
        var change = new EventChange(seen.Position, EventRepairRules.HashOf(seen), replacement);
        return await Streams.RepairAsync(new(kind, [change], options ?? new("test")), default);
    }

    private KeyValue? Get(string key) =>
        _fixture.Keyspace.Range(new RangeRequest(Encoding.UTF8.GetBytes(State + key))).KeyValues.SingleOrDefault();

    private string? Text(string key) => Get(key) is { } found ? Encoding.UTF8.GetString(found.Value.Span) : null;
}
