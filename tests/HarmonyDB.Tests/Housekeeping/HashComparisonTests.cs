using HarmonyDB.Housekeeping;
using HarmonyDB.Keyspace;
using Xunit;

namespace HarmonyDB.Tests.Housekeeping;

/// <summary>What a member concludes from the reports in the log.</summary>
public sealed class HashComparisonTests
{
    private const ulong Index = 100;
    private static readonly ulong[] Three = [1, 2, 3];
    private static readonly StateSummary Right = new(0xAAAA, 7, 3);
    private static readonly StateSummary Wrong = new(0xBBBB, 7, 3);

    [Fact]
    public void Take_OwnCheck_IsToBeReportedOnce()
    {
        var comparison = new HashComparison();
        Assert.Equal(Right, comparison.Take([new StateHashReport(0, Index, Right)])!.Value.Content);
        Assert.Null(comparison.Take([new StateHashReport(1, Index, Right)]));
    }

    [Fact]
    public void Take_SeveralChecks_OnlyTheNewestIsReported() =>
        Assert.Equal(Index + 9, new HashComparison()
            .Take([new StateHashReport(0, Index, Right), new StateHashReport(0, Index + 9, Wrong)])!.Value.Index);

    [Fact]
    public void R52_MinorityByHash_KnowsItAsSoonAsAMajorityHasReported()
    {
        HashComparison comparison = Of(Wrong);
        Assert.Equal(HashVerdict.NothingWrong, Judge(comparison, (1, Right)));
        Assert.Equal(HashVerdict.Diverged, Judge(comparison, (2, Right)));
    }

    [Fact]
    public void R52_Majority_StaysWhateverOneMemberReports()
    {
        HashComparison comparison = Of(Right);
        Assert.Equal(HashVerdict.NothingWrong, Judge(comparison, (1, Right), (3, Wrong), (2, Right)));
    }

    [Theory]
    [InlineData(0xAAAAUL, 8L, 3L)]
    [InlineData(0xAAAAUL, 7L, 4L)]
    public void R53_EqualHashOtherRevision_IsNotTheSame(ulong hash, long revision, long compactedRevision) =>
        Assert.Equal(
            HashVerdict.Diverged,
            Judge(Of(new StateSummary(hash, revision, compactedRevision)), (1, Right), (2, Right)));

    [Fact]
    public void NoMajority_AllHaveReported_AllStop()
    {
        var other = new StateSummary(0xCCCC, 7, 3);
        HashComparison comparison = Of(Right);
        Assert.Equal(HashVerdict.NothingWrong, Judge(comparison, (1, Right), (2, Wrong)));
        Assert.Equal(HashVerdict.NoMajority, Judge(comparison, (3, other)));
    }

    [Fact]
    public void Learner_IsComparedAndHasNoVote()
    {
        HashComparison comparison = Of(Wrong);
        Assert.Equal(HashVerdict.NothingWrong, Judge(comparison, (4, Wrong), (5, Wrong), (6, Wrong)));
        Assert.Equal(HashVerdict.Diverged, Judge(comparison, (1, Right), (2, Right)));
    }

    [Fact]
    public void ReportsOfAnEarlierCheck_CountForNothing()
    {
        HashComparison comparison = Of(Right);
        comparison.Take([new StateHashReport(0, Index + 5, Right)]);
        Assert.Equal(HashVerdict.NothingWrong, Judge(comparison, (1, Wrong), (2, Wrong)));
    }

    [Fact]
    public void CheckThatThisNodeHasNotApplied_SaysNothingOfIt() =>
        Assert.Equal(HashVerdict.NothingWrong, Judge(new HashComparison(), (1, Right), (2, Right)));

    private static HashComparison Of(StateSummary own)
    {
        var comparison = new HashComparison();
        comparison.Take([new StateHashReport(0, Index, own)]);
        return comparison;
    }

    private static HashVerdict Judge(HashComparison comparison, params (ulong Member, StateSummary Content)[] reports)
    {
        comparison.Take([.. reports.Select(r => new StateHashReport(r.Member, Index, r.Content))]);
        HashVerdict verdict = comparison.Judge(Three, out string finding);
        Assert.Equal(verdict == HashVerdict.NothingWrong, finding.Length == 0);
        return verdict;
    }
}
