using Xunit;

namespace HarmonyDB.Faults.Collections;

public sealed class SerializabilityCheckerTests
{
    [Theory]
    [InlineData(true, true, null)]
    [InlineData(null, true, null)]
    [InlineData(null, false, null)]
    [InlineData(true, false, "is lost")]
    [InlineData(false, true, "is stored")]
    public void Outcome_MustMatchTheMarker(bool? succeeded, bool isStored, string? violation) =>
        AssertViolation(violation, [Add(1, 0, 1) with { Succeeded = succeeded }], isStored ? [1] : []);

    [Theory]
    [InlineData(5, "0", null)]
    [InlineData(5, "1", null)]
    [InlineData(11, "1", null)]
    [InlineData(11, "0", "fits nowhere")]
    [InlineData(5, "2", "fits nowhere")]
    public void Reader_MustSeeAStateWithinItsCall(long start, string total, string? violation) =>
        AssertViolation(violation, [Add(1, 0, 10), Read(2, start, total)], [1]);

    [Fact]
    public void Reader_MustNotGoBackInTime_OrSeeALaterWriter()
    {
        AssertViolation("fits nowhere", [Add(1, 0, 10), Read(2, 1, "1"), Read(3, 5, "0")], [1]);
        AssertViolation("fits nowhere", [Read(2, 1, "1"), Add(1, 5, 10)], [1]);
    }

    [Fact]
    public void Writers_MustCommitInRealTimeOrder_UnlessTheEarlierIsUnknown()
    {
        AssertViolation("fits nowhere", [Add(1, 0, 1), Add(2, 2, 3)], [2, 1]);
        AssertViolation(null, [Add(1, 0, 1) with { Succeeded = null }, Add(2, 2, 3)], [2, 1]);
    }

    [Fact]
    public void WriteSkew_IsAViolation()
    {
        AssertViolation("committed where", [AddIfEmpty(1), AddIfEmpty(2)], [1, 2]);

        static RecordedTransaction AddIfEmpty(int id) =>
            new(id, [new(CallKind.ScanMembers, 0, 0), new(CallKind.AddMember, id, 0)], ["[]", "True"], 0, 1, true);
    }

    private static RecordedTransaction Add(long id, long start, long end) =>
        new(id, [new(CallKind.AddToTotal, 0, 1)], ["True"], start, end, true);

    private static RecordedTransaction Read(long id, long start, string total) =>
        new(id, [new(CallKind.GetTotal, 0, 0)], [total], start, start + 1, true);

    private static void AssertViolation(string? expected, RecordedTransaction[] history, long[] commits) =>
        Assert.Contains(expected ?? "none", SerializabilityChecker.FindViolation(history, commits) ?? "none");
}
