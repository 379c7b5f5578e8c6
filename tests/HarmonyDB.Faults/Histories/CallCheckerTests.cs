using Xunit;

namespace HarmonyDB.Faults.Histories;

public sealed class CallCheckerTests
{
    private readonly List<KeyEvent> _events = [];
    private readonly List<RecordedCall> _calls = [];

    [Fact]
    public void Check_WhatHappenedIsWhatWasTold_IsClean()
    {
        Put("a", begin: 1, end: 2, revision: 2);
        var transfer = Call(3, puts: ["a", "b"], conditions: [new KeyCondition("a", 2)], reads: new KeyRange("a", "c"));
        transfer.Answer(true, 3, [Version("a", "1:0", 2, 2, 1)], 4);
        Happen(3, Version("a", "2:0", 2, 3, 2), Version("b", "2:0", 3, 3, 1));
        Read(5, 6, revision: 3, seen: [Version("a", "2:0", 2, 3, 2), Version("b", "2:0", 3, 3, 1)]);
        Read(7, 8, revision: 3, seen: [Version("a", "1:0", 2, 2, 1)], asOf: 2);

        Assert.Empty(Check());
    }

    [Fact]
    public void R16_Check_StaleRead_IsAProblem()
    {
        Put("a", 1, 2, revision: 2);
        Put("a", 3, 4, revision: 3, version: 2, created: 2);
        Read(5, 6, revision: 2, seen: [Version("a", "1:0", 2, 2, 1)]);

        Assert.Contains("later place", Assert.Single(Check()), StringComparison.Ordinal);
    }

    [Fact]
    public void Check_StaleReadThatIsSerializable_IsClean()
    {
        Put("a", 1, 2, revision: 2);
        Put("a", 3, 4, revision: 3, version: 2, created: 2);
        Read(5, 6, revision: 2, seen: [Version("a", "1:0", 2, 2, 1)], isSerializable: true);

        Assert.Empty(Check());
    }

    [Fact]
    public void Check_SerializableReadOfWhatNeverWas_IsAProblem()
    {
        Put("a", 1, 2, revision: 2);
        Read(5, 6, revision: 2, seen: [], isSerializable: true);

        Assert.Single(Check());
    }

    [Fact]
    public void Check_OldRevisionToldOtherwise_IsAProblem()
    {
        Put("a", 1, 2, revision: 2);
        Put("a", 3, 4, revision: 3, version: 2, created: 2);
        Read(5, 6, revision: 3, seen: [Version("a", "2:0", 2, 3, 2)], asOf: 2);

        Assert.Single(Check());
    }

    [Fact]
    public void Check_AcknowledgedWriteLost_IsAProblem()
    {
        Call(1, puts: ["a"]).Answer(true, 2, [], 2);

        Assert.Contains(Check(), p => p.Contains("lost", StringComparison.Ordinal));
    }

    [Fact]
    public void R54_Check_WriteHappenedTwice_IsAProblem()
    {
        Put("a", 1, 2, revision: 2);
        Happen(3, Version("a", "1:0", 2, 3, 2));

        Assert.Contains("twice", Check().First(), StringComparison.Ordinal);
    }

    [Fact]
    public void Check_UnknownWrite_MayHaveHappenedOrNot()
    {
        Call(1, puts: ["a"]);
        Assert.Empty(Check());

        Happen(2, Version("a", "1:0", 2, 2, 1));
        Assert.Empty(Check());
    }

    [Fact]
    public void Check_UnknownWriteHappenedBeforeItBegan_IsAProblem()
    {
        Call(9, puts: ["a"]);
        Happen(2, Version("a", "1:0", 2, 2, 1));
        Put("b", 1, 2, revision: 3);

        Assert.NotEmpty(Check());
    }

    [Fact]
    public void Check_RefusedWriteHappened_IsAProblem()
    {
        Call(1, puts: ["a"]).Refuse();
        Happen(2, Version("a", "1:0", 2, 2, 1));

        Assert.Contains("must not have", Assert.Single(Check()), StringComparison.Ordinal);
    }

    [Fact]
    public void Check_ComparisonDidNotHoldAndItHappened_IsAProblem()
    {
        Put("a", 1, 2, revision: 2);
        Call(3, puts: ["a"], conditions: [new KeyCondition("a", 7)]);
        Happen(3, Version("a", "2:0", 2, 3, 2));

        Assert.Contains("must not have", Assert.Single(Check()), StringComparison.Ordinal);
    }

    [Fact]
    public void Check_ComparisonHeldAndItSaysNot_IsAProblem()
    {
        Put("a", 1, 2, revision: 2);
        Call(3, puts: ["a"], conditions: [new KeyCondition("a", 2)]).Answer(false, 2, [], 4);

        Assert.Contains("comparisons", Assert.Single(Check()), StringComparison.Ordinal);
    }

    [Fact]
    public void Check_HalfATransaction_IsAProblem()
    {
        Call(1, puts: ["a", "b"]).Answer(true, 2, [], 2);
        Happen(2, Version("a", "1:0", 2, 2, 1));

        Assert.Contains("other effects", Assert.Single(Check()), StringComparison.Ordinal);
    }

    [Fact]
    public void Check_RevisionThatNobodyMade_IsAProblem()
    {
        Happen(2, Version("a", "17:0", 2, 2, 1));

        Assert.Contains("no call", Assert.Single(Check()), StringComparison.Ordinal);
    }

    [Fact]
    public void Check_ReadOfTheFuture_IsAProblem()
    {
        Read(1, 2, revision: 2, seen: [Version("a", "2:0", 2, 2, 1)], isSerializable: true);
        Put("a", 3, 4, revision: 2);

        Assert.Contains("had not begun", Assert.Single(Check()), StringComparison.Ordinal);
    }

    [Fact]
    public void Check_LeaseTakesAllItsKeys_IsClean()
    {
        PutWithLease();
        _events.AddRange([Delete("a", 3), Delete("b", 3)]);

        Assert.Empty(Check());
    }

    [Fact]
    public void Check_LeaseLeavesAKeyBehind_IsAProblem()
    {
        PutWithLease();
        _events.Add(Delete("a", 3));

        Assert.Contains("not all keys", Assert.Single(Check()), StringComparison.Ordinal);
    }

    [Fact]
    public void Check_KeyOfALeaseThatHadEnded_IsAProblem()
    {
        PutWithLease();
        _events.AddRange([Delete("a", 3), Delete("b", 3)]);
        _calls.Add(new RecordedCall(2, 9) { Puts = [("a", "2:0", 5)] });
        Happen(4, Version("a", "2:0", 4, 4, 1) with { Lease = 5 });

        Assert.Contains("had ended", Assert.Single(Check()), StringComparison.Ordinal);
    }

    [Fact]
    public void Of_RevisionMissing_IsAProblem() =>
        Assert.Single(
            RevisionHistory.Of([new KeyEvent(false, Version("a", "1:0", 2, 2, 1), null), Delete("a", 4)]).Problems);

    [Fact]
    public void Of_VersionThatDoesNotFollow_IsAProblem() =>
        Assert.Single(RevisionHistory.Of([new KeyEvent(false, Version("a", "1:0", 2, 2, 2), null)]).Problems);

    [Fact]
    public void DifferenceTo_AnotherHistory_IsFound()
    {
        var one = RevisionHistory.Of([new KeyEvent(false, Version("a", "1:0", 2, 2, 1), null)]);
        var other = RevisionHistory.Of([new KeyEvent(false, Version("b", "1:0", 2, 2, 1), null)]);

        Assert.NotNull(one.DifferenceTo(other));
        Assert.NotNull(one.DifferenceTo(RevisionHistory.Of([])));
        Assert.Null(one.DifferenceTo(one));
    }

    [Fact]
    public void R16_RegisterProjection_StaleRead_IsAProblem()
    {
        Put("a", 1, 2, revision: 2);
        Put("a", 3, 4, revision: 3, version: 2, created: 2);
        Read(5, 6, revision: 3, seen: [Version("a", "2:0", 2, 3, 2)]);
        Assert.Empty(RegisterProjection.Judge(_calls, ["a"], _ => 0));

        Read(7, 8, revision: 3, seen: [Version("a", "1:0", 2, 2, 1)]);
        Assert.Single(RegisterProjection.Judge(_calls, ["a"], _ => 0));
    }

    [Fact]
    public void RegisterProjection_TwoSwapsOfOneValue_IsAProblem()
    {
        Put("a", 1, 2, revision: 2);
        Read(3, 4, revision: 2, seen: [Version("a", "1:0", 2, 2, 1)]);
        Call(5, puts: ["a"], conditions: [new KeyCondition("a", 2)]).Answer(true, 3, [], 6);
        Assert.Empty(RegisterProjection.Judge(_calls, ["a"], _ => 0));

        Call(7, puts: ["a"], conditions: [new KeyCondition("a", 2)]).Answer(true, 4, [], 8);
        Assert.Single(RegisterProjection.Judge(_calls, ["a"], _ => 0));
    }

    private static KeyVersion Version(string key, string value, long created, long modified, long version) =>
        new(key, value, created, modified, version, 0);

    private static KeyEvent Delete(string key, long revision) =>
        new(true, new KeyVersion(key, "", 0, revision, 0, 0), null);

    private IReadOnlyList<string> Check() => new CallChecker(RevisionHistory.Of(_events), _calls).Check();

    private void Happen(long revision, params KeyVersion[] puts)
    {
        Assert.All(puts, p => Assert.Equal(revision, p.ModRevision));
        _events.AddRange(puts.Select(p => new KeyEvent(false, p, null)));
    }

    private RecordedCall Call(long begin, string[] puts, KeyCondition[]? conditions = null, KeyRange? reads = null)
    {
        var id = _calls.Count + 1;
        _calls.Add(new RecordedCall(id, begin)
        {
            Puts = [.. puts.Select(p => (p, CallValue.Of(id, 0), 0L))],
            Conditions = conditions ?? [],
            Reads = reads,
        });
        return _calls[^1];
    }

    private void Put(string key, long begin, long end, long revision, long version = 1, long? created = null)
    {
        var call = Call(begin, [key]);
        call.Answer(true, revision, [], end);
        Happen(revision, Version(key, CallValue.Of(call.Id, 0), created ?? revision, revision, version));
    }

    private void Read(
        long begin, long end, long revision, KeyVersion[] seen, long asOf = 0, bool isSerializable = false)
    {
        _calls.Add(new RecordedCall(
            _calls.Count + 1, begin)
        { Reads = new KeyRange("a", "c"), AsOf = asOf, IsSerializable = isSerializable });
        _calls[^1].Answer(true, revision, seen, end);
    }

    private void PutWithLease()
    {
        _calls.Add(new RecordedCall(1, 1) { Puts = [("a", "1:0", 5), ("b", "1:0", 5)] });
        _calls[0].Answer(true, 2, [], 2);
        Happen(2, Version("a", "1:0", 2, 2, 1) with { Lease = 5 }, Version("b", "1:0", 2, 2, 1) with { Lease = 5 });
    }
}
