using Xunit;

namespace HarmonyDB.Faults.Histories;

/// <summary>S3: each guarantee of a watch, broken on purpose.</summary>
public sealed class WatchCheckerTests
{
    // Revision 2 puts a, 3 puts a and b, 4 puts c, 5 deletes a.
    private static readonly RevisionHistory Happened = RevisionHistory.Of(
    [
        Put("a", 2, 2, 1), Put("a", 2, 3, 2), Put("b", 3, 3, 1), Put("c", 4, 4, 1),
        new KeyEvent(true, new KeyVersion("a", "", 0, 5, 0, 0), null),
    ]);

    private readonly WatchRecord _watch = new(
        "w", KeyRange.Prefix("a") with { End = "z" }, startRevision: 2, withPrevious: false);

    public WatchCheckerTests() => _watch.Connected(2);

    [Fact]
    public void S3_Check_EverythingInOrder_IsClean()
    {
        Tell(Of(2));
        Bookmark(2);
        _watch.Connected(2);
        Tell([.. Of(3), .. Of(4)]);
        Tell(Of(5));
        Bookmark(5);

        Assert.Empty(Check());
    }

    [Fact]
    public void S3_CheckLoss_OnlyWhoWasBehindMayLoseItsPlaceToACompaction()
    {
        (long, long)[] calm = [(100, 200)];
        Assert.Null(WatchChecker.CheckLoss(_watch, calm));
        _watch.Lose(oldest: 3, now: 150);
        Assert.Null(WatchChecker.CheckLoss(_watch, calm));

        _watch.Add(2, isProgress: false, Of(2), now: 90);
        _watch.Lose(oldest: 4, now: 150);
        Assert.Null(WatchChecker.CheckLoss(_watch, calm));
        _watch.Lose(oldest: 3, now: 150);
        Assert.Contains("wants revision 3", WatchChecker.CheckLoss(_watch, calm), StringComparison.Ordinal);

        _watch.Add(3, isProgress: false, Of(3), now: 110);
        _watch.Lose(oldest: 5, now: 150);
        Assert.Contains("kept up", WatchChecker.CheckLoss(_watch, calm), StringComparison.Ordinal);
        _watch.Lose(oldest: 5, now: 201);
        Assert.Null(WatchChecker.CheckLoss(_watch, calm));
    }

    [Fact]
    public void S3_CheckLoss_WhoStillReadsThePast_MayLoseItsPlaceInCalm()
    {
        (long, long)[] calm = [(100, 200)];
        _watch.Connected(4);
        _watch.Add(2, isProgress: false, Of(2), now: 110);
        _watch.Lose(oldest: 4, now: 150);
        Assert.Null(WatchChecker.CheckLoss(_watch, calm));

        _watch.Add(5, isProgress: false, [.. Of(3), .. Of(4), .. Of(5)], now: 120);
        _watch.Lose(oldest: 7, now: 150);
        Assert.Contains("kept up", WatchChecker.CheckLoss(_watch, calm), StringComparison.Ordinal);
    }

    [Fact]
    public void S3_Check_BackInTime_IsNotOrdered()
    {
        Tell(Of(3));
        Tell(Of(2));
        Tell(Of(4));
        Tell(Of(5));

        Assert.Contains(Check(), p => p.Contains("not ordered", StringComparison.Ordinal));
    }

    [Fact]
    public void S3_Check_EventTwice_IsNotUnique()
    {
        Tell(Of(2));
        Tell([.. Of(2), .. Of(3)]);
        Tell([.. Of(4), .. Of(5)]);

        Assert.Contains("not unique", Assert.Single(Check()), StringComparison.Ordinal);
    }

    [Fact]
    public void S3_Check_EventLeftOut_IsNotReliable()
    {
        Tell(Of(2));
        Tell([.. Of(4), .. Of(5)]);

        Assert.Contains("not reliable", Assert.Single(Check()), StringComparison.Ordinal);
    }

    [Fact]
    public void S3_Check_LastEventNeverCame_IsNotReliable()
    {
        Tell([.. Of(2), .. Of(3), .. Of(4)]);

        Assert.Contains("not reliable", Assert.Single(Check()), StringComparison.Ordinal);
        Assert.Empty(WatchChecker.Check(Happened, _watch, until: 4));
    }

    [Fact]
    public void S3_Check_RevisionInTwoParts_IsNotAtomic()
    {
        Tell([.. Of(2), Of(3)[0]]);
        Tell([Of(3)[1], .. Of(4), .. Of(5)]);

        Assert.All(Check(), p => Assert.Contains("not atomic", p, StringComparison.Ordinal));
        Assert.NotEmpty(Check());
    }

    [Fact]
    public void S3_Check_HalfARevision_IsNotAtomic()
    {
        Tell([.. Of(2), Of(3)[0], .. Of(4), .. Of(5)]);

        Assert.Contains("not atomic", Assert.Single(Check()), StringComparison.Ordinal);
    }

    [Fact]
    public void S3_Check_LeftOutByTheNextConnection_IsNotResumable()
    {
        Tell([.. Of(2)]);
        _watch.Connected(2);
        Tell([.. Of(4), .. Of(5)]);

        Assert.Contains("not resumable", Assert.Single(Check()), StringComparison.Ordinal);
    }

    [Fact]
    public void S3_Check_RepeatedByTheNextConnection_IsNotResumable()
    {
        Tell([.. Of(2), .. Of(3)]);
        _watch.Connected(2);
        Tell([.. Of(3), .. Of(4), .. Of(5)]);

        Assert.Contains("not resumable", Assert.Single(Check()), StringComparison.Ordinal);
    }

    [Fact]
    public void S3_Check_EventAfterItsBookmark_IsNotBookmarkable()
    {
        Tell(Of(2));
        Bookmark(3);
        Tell([.. Of(3), .. Of(4), .. Of(5)]);

        Assert.All(Check(), p => Assert.Contains("not bookmarkable", p, StringComparison.Ordinal));
        Assert.NotEmpty(Check());
    }

    [Fact]
    public void S3_Check_BookmarkBeyondWhatWasTold_IsNotBookmarkable()
    {
        Bookmark(5);

        Assert.Contains("not bookmarkable", Assert.Single(Check()), StringComparison.Ordinal);
    }

    [Fact]
    public void S3_Check_OtherValue_IsNotTrue()
    {
        Tell([Of(2)[0] with { Current = Of(2)[0].Current with { Value = "other" } }, .. Of(3), .. Of(4), .. Of(5)]);

        Assert.Contains("not true", Assert.Single(Check()), StringComparison.Ordinal);
    }

    [Fact]
    public void S3_Check_Canceled_IsNotResumable()
    {
        Tell([.. Of(2), .. Of(3), .. Of(4), .. Of(5)]);
        _watch.Complaint = "canceled";

        Assert.Contains("not resumable", Assert.Single(Check()), StringComparison.Ordinal);
    }

    [Fact]
    public void S3_Check_PreviousValue_MustBeTheOneBefore()
    {
        var watch = new WatchRecord("w", new KeyRange("a", ""), startRevision: 0, withPrevious: true);
        watch.Connected(2);
        watch.Add(3, isProgress: false, [Happened.At(3)[0]]);
        Assert.Empty(WatchChecker.Check(Happened, watch, until: 4));

        watch.Add(5, isProgress: false, [Of(5)[0]]);
        Assert.Contains(
            "not true", Assert.Single(WatchChecker.Check(Happened, watch, until: 5)), StringComparison.Ordinal);
    }

    private static KeyEvent Put(string key, long created, long revision, long version) =>
        new(false, new KeyVersion(key, $"{revision}:0", created, revision, version, 0), null);

    private static KeyEvent[] Of(long revision) => [.. Happened.At(revision).Select(e => e with { Previous = null })];

    private void Tell(KeyEvent[] events) => _watch.Add(events[^1].Revision, isProgress: false, events);

    private void Bookmark(long revision) => _watch.Add(revision, isProgress: true, []);

    private IReadOnlyList<string> Check() => WatchChecker.Check(Happened, _watch, Happened.Last);
}
