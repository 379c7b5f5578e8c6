using HarmonyDB.Client;
using Xunit;

namespace HarmonyDB.Tests.Streams;

public sealed partial class StreamModelTests
{
    private sealed partial class Model
    {
        // Events as they were read earlier. Some have been changed or deleted since.
        private readonly List<StoredEvent> _seen = [];
        private long _records;

        /// <summary>Whether repairs are among its changes.</summary>
        public bool Repairs { get; set; }

        private IOwnStreams Repairable => streams.Own();

        private async Task RepairAsync()
        {
            StoredEvent[] seen =
            [
                .. Enumerable.Range(0, random.Next(1, 4))
                    .Select(_ => Pick(_seen is not [] && random.Next(8) == 0 ? _seen : _events))
                    .DistinctBy(e => e.Position).OrderBy(e => e.Position),
            ];
            _seen.AddRange(seen);
            var kind = (RepairKind)random.Next(3);
            bool keepsMeaning = kind == RepairKind.Replace && random.Next(3) == 0;
            var options = new RepairOptions("model")
            {
                KeepsMeaning = keepsMeaning,
                Snapshots = keepsMeaning ? RepairSnapshots.Reject : (RepairSnapshots)random.Next(3),
                IsDryRun = random.Next(8) == 0,
            };
            EventChange[] changes =
                [.. seen.Select(e => new EventChange(e.Position, EventRepairRules.HashOf(e), Replacement(kind)))];
            StreamVersion before = await streams.GetVersionAsync(seen[0].Stream);

            RepairStepResult result = await Repairable.RepairAsync(new(kind, changes, options), default);

            Assert.Equal(ExpectedOutcome(seen, options), result.Outcome);
            bool isApplied = result.Outcome == RepairOutcome.Done && !options.IsDryRun;
            if (isApplied)
            {
                Apply(kind, changes);
                int deleted = options.Snapshots != RepairSnapshots.Delete ? 0 : _snapshots.RemoveAll(
                    s => seen.Any(e => e.Stream == s.Stream && e.SequenceNumber <= s.Snapshot.SequenceNumber));
                RepairRecord record = await Repairable.ListRepairsAsync(_records++, default).SingleAsync();
                Assert.Equal(
                    (kind, seen[0].Stream, seen[0].SequenceNumber, seen.Length, deleted),
                    (record.Kind, record.Stream, record.SequenceNumber, record.Events, record.DeletedSnapshots));
                Position += keepsMeaning ? 0 : 1;
            }

            Assert.Equal(Position, result.JournalPosition);
            Assert.Empty(await Repairable.ListRepairsAsync(_records, default).ToListAsync());
            Assert.Equal(
                isApplied && !keepsMeaning ? before with { Position = Position } : before,
                await streams.GetVersionAsync(seen[0].Stream));
        }

        private StoredEvent Pick(List<StoredEvent> events) => events[random.Next(events.Count)];

        private EventReplacement? Replacement(RepairKind kind) => kind != RepairKind.Replace
            ? null
            : new(Event()) { Tags = random.Next(2) == 0 ? null : random.GetItems(Tags, random.Next(3)) };

        private RepairOutcome ExpectedOutcome(StoredEvent[] seen, RepairOptions options)
        {
            foreach (StoredEvent old in seen)
            {
                StoredEvent? now = _events.Find(e => e.Position == old.Position);
                if (now is null || Text(now) != Text(old))
                {
                    return now is null ? RepairOutcome.EventMissing : RepairOutcome.EventChanged;
                }
            }

            foreach (StoredEvent first in seen.DistinctBy(e => e.Stream))
            {
                long[] numbers =
                    [.. _snapshots.Where(s => s.Stream == first.Stream).Select(s => s.Snapshot.SequenceNumber)];
                if (options.KeepsMeaning || options.Snapshots == RepairSnapshots.Keep
                    || numbers.All(number => number < first.SequenceNumber))
                {
                    continue;
                }

                if (options.Snapshots == RepairSnapshots.Reject)
                {
                    return RepairOutcome.SnapshotsNeedChoice;
                }

                if (numbers.Where(number => number < first.SequenceNumber).Append(0).Max()
                    < Find(first.Stream).DeletedThrough)
                {
                    return RepairOutcome.EarlierEventsDeleted;
                }
            }

            return RepairOutcome.Done;
        }

        private void Apply(RepairKind kind, EventChange[] changes)
        {
            foreach (EventChange change in changes)
            {
                int index = _events.FindIndex(e => e.Position == change.Position);
                StoredEvent old = _events[index];
                _events[index] = change.Replacement is { } replacement
                    ? old with { Data = replacement.Data, Tags = replacement.Tags ?? old.Tags }
                    : old with { IsSkipped = kind == RepairKind.Skip };
            }
        }
    }
}
