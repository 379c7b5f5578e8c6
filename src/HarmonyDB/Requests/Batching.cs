namespace HarmonyDB.Requests;

/// <summary>When a leader's own commands become a batch: an entry of the log costs every member a message, an answer and a flush, however little is in it.</summary>
internal static class Batching
{
    // From so many commands under way on, processors are short before time is.
    private const int ManyCommands = 128;

    // What is under way may be so many times what waits. Of few commands it is eight, so that hardly any waits for a round trip of the others; of many two, which still lets the members
    // work on one batch while the next travels.
    private const int TimesOfFew = 8;
    private const int TimesOfMany = 2;

    /// <summary>Whether enough commands wait to be worth a batch of their own. With nothing under way a single one is.</summary>
    /// <param name="waiting">Commands that wait.</param>
    /// <param name="underWay">Commands that were handed over and have no answer yet.</param>
    public static bool IsWorthBatch(int waiting, int underWay) => (long)waiting * (underWay < ManyCommands ? TimesOfFew : TimesOfMany) >= underWay;
}
