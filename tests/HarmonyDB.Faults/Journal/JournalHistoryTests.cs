using Xunit;

namespace HarmonyDB.Faults.Journal;

public sealed class JournalHistoryTests
{
    private const string Good =
        "ack e0 1 a|ack e0 2 b|state e0 a b|state e1 c|event 3 e0 1 a|event 5 e1 1 c|event 9 e0 2 b"
        + "|read 0 3 a|read 4 5 c|read 5 9 b";

    [Theory]
    [InlineData("", null)]
    [InlineData("|ack e1 2 d", "was not recovered")]
    [InlineData("|ack e0 1 b", "was not recovered")]
    [InlineData("|state e2 a|event 10 e2 1 a", "recovered 2 times")]
    [InlineData("|state e2 d", "other events of e2")]
    [InlineData("|state e2 d|event 9 e2 1 d", "9 follows 9")]
    [InlineData("|read 3 9 b", "a reader got b")]
    [InlineData("|read 5 5 c", "a reader got c")]
    [InlineData("|read 9 10 d", "a reader got d")]
    [InlineData("|chain 0 -", null)]
    [InlineData("|chain 3 -", "checkpoint 3")]
    [InlineData("|outbox 0 -", "The outbox")]
    [InlineData("|final-chain -", "After WaitAsync")]
    [InlineData("|repaired r|record r Skip 4", null)]
    [InlineData("|repaired r", "has no record")]
    [InlineData("|not-repaired r|record r Skip 4", "was rejected")]
    [InlineData("|record r Skip 4|record s Skip 4", "2 times")]
    [InlineData("|mail-repaired m listed Done|mail-in outbox m", null)]
    [InlineData("|mail-repaired m unseen Done|mail-in outbox m", "The outbox has the old form")]
    [InlineData("|error it broke", "it broke")]
    public void Violations_NameWhatIsLostRepeatedOrOutOfOrder(string more, string? expected)
    {
        var history = new JournalHistory();
        Array.ForEach((Good + more).Split('|'), report => history.Record(report.Split(' ')));

        string? found = history.Violations().SingleOrDefault();

        Assert.True(
            expected is null ? found is null : found?.Contains(expected, StringComparison.Ordinal) == true, found);
    }

    [Theory]
    [InlineData("a c b", true)]
    [InlineData("c b", false)]
    [InlineData("a c b b", false)]
    public void Outbox_MustHaveEachEventOnce(string items, bool isRight)
    {
        var history = new JournalHistory();
        string[] names = items.Split(' ');
        string reports = $"{Good}|outbox {names.Length} {HashChain.FoldSorted(names)}";
        Array.ForEach(reports.Split('|'), report => history.Record(report.Split(' ')));

        Assert.Equal(isRight, !history.Violations().Any());
    }
}
