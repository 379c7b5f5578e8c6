using HarmonyDB.Client;
using HarmonyDB.Messages;
using Xunit;

namespace HarmonyDB.Tests.Keyspace;

/// <summary>Reads at old revisions, events and compactions against the model, on seeded commands.</summary>
public sealed class HistoryModelTests
{
    [Theory]
    [InlineData(31)]
    [InlineData(32)]
    [Trait("Speed", "Slow")]
    public void Range_AtAnyRevisionWithCompactionsCrashesAndReplay_AgreesWithTheModel(int seed)
    {
        var random = new Random(seed);
        var generator = new CommandGenerator(seed);
        var model = new KeyspaceModel();
        var entries = new List<CommandBatch>();
        using var keyspace = new KeyspaceFixture(seed);
        long compacted = 0;
        while (entries.Count < 1500)
        {
            var batch = generator.Batch();
            if (compacted < model.Revision - 25 && random.Next(2) == 0)
            {
                batch.Commands.Insert(0, new Command { Txn = generator.Txn(model.Revision) });
            }

            var newest = model.Revision;
            var expected = batch.Commands.Select(c => model.Apply(c)).ToList();
            if (compacted < newest && random.Next(60) == 0)
            {
                compacted = random.NextInt64(compacted, newest) + 1;
                batch.Commands.Add(new Command { Compact = new CompactCommand { Revision = compacted } });
            }

            entries.Add(batch);
            var results = keyspace.Apply([batch]);
            for (var i = 0; i < expected.Count; i++)
            {
                results[i].CompactedRevision = 0;
                Assert.True(
                    expected[i].Equals(results[i]),
                    $"seed {seed}: {batch.Commands[i]} gave {results[i]}, not {expected[i]}");
            }

            if (random.Next(80) == 0)
            {
                keyspace.Store.Checkpoint();
            }

            if (random.Next(80) == 0)
            {
                keyspace.Crash();
                keyspace.Apply(entries.Skip((int)keyspace.StateMachine.AppliedIndex).ToList());
            }

            Assert.Equal(compacted, keyspace.StateMachine.State.CompactedRevision);
            for (var i = 0; i < 3; i++)
            {
                var request = Request(random, generator, compacted, model.Revision);
                HistoryAssert.Same(seed, model.Range(request), keyspace.Range(request));
            }

            if (random.Next(20) == 0)
            {
                HistoryAssert.IsWhole(seed, keyspace);
                HistoryAssert.SameEvents(
                    seed, model, keyspace, random.NextInt64(Math.Max(2, compacted), model.Revision + 1));
            }
        }

        Assert.True(compacted > 100, $"seed {seed}: compacted only to {compacted}");
        while (keyspace.Sweep().SweepUnfinished)
        {
        }

        HistoryAssert.IsWhole(seed, keyspace);
        HistoryAssert.SameEvents(seed, model, keyspace, compacted);
    }

    [Theory]
    [InlineData(41)]
    public void R52_Apply_OtherBatchBoundaries_GiveTheSameHistoryAndTheSameProgressOfCompaction(int seed)
    {
        var random = new Random(seed);
        var generator = new CommandGenerator(seed);
        var model = new KeyspaceModel();
        var entries = new List<CommandBatch>();
        for (var i = 0; i < 500; i++)
        {
            var entry = generator.Batch();
            entry.Commands.ToList().ForEach(c => model.Apply(c));
            if (i % 100 == 99)
            {
                entry.Commands.Add(
                    new Command { Compact = new CompactCommand { Revision = model.Revision - random.Next(50) } });
            }

            entries.Add(entry);
        }

        using var oneByOne = new KeyspaceFixture();
        using var byTens = new KeyspaceFixture();
        var results = entries.SelectMany(e => oneByOne.Apply([e])).ToList();
        Assert.Equal(results, entries.Chunk(10).SelectMany(byTens.Apply).ToList());
        Assert.Equal(oneByOne.StateMachine.State, byTens.StateMachine.State);
        Assert.Equal(HistoryAssert.Dump(oneByOne), HistoryAssert.Dump(byTens));
    }

    [Theory]
    [InlineData(51)]
    [InlineData(52)]
    public void R53_CrashAtEachStepOfACompaction_LosesNoRevisionAndEndsTheSame(int seed)
    {
        var generator = new CommandGenerator(seed);
        var model = new KeyspaceModel();
        var entries = Enumerable.Range(0, 400).Select(_ => generator.Batch()).ToList();
        entries.ForEach(e => e.Commands.ToList().ForEach(c => model.Apply(c)));
        var compact = new CommandBatch
        {
            Commands = { new Command { Compact = new CompactCommand { Revision = model.Revision } } },
        };
        using var undisturbed = new KeyspaceFixture(seed);
        using var crashed = new KeyspaceFixture(seed);
        undisturbed.Apply(entries);
        crashed.Apply(entries);
        entries.Add(compact);
        entries.AddRange(Enumerable.Repeat(
            new CommandBatch { Commands = { new Command { Compact = new CompactCommand { SweepOnly = true } } } }, 3));
        var random = new Random(seed);
        for (var applied = 400; applied < entries.Count; applied++)
        {
            undisturbed.Apply([entries[applied]]);
            crashed.Apply([entries[applied]]);
            if (random.Next(2) == 0)
            {
                crashed.Store.Checkpoint();
            }

            crashed.Crash();
            crashed.Apply(entries.Take(applied + 1).Skip((int)crashed.StateMachine.AppliedIndex).ToList());
            Assert.Equal(model.Revision, crashed.StateMachine.Revision);
            Assert.Equal(undisturbed.StateMachine.State, crashed.StateMachine.State);
            HistoryAssert.IsWhole(seed, crashed);
        }

        Assert.Equal(HistoryAssert.Dump(undisturbed), HistoryAssert.Dump(crashed));
    }

    private static RangeRequest Request(Random random, CommandGenerator generator, long compacted, long newest)
    {
        long Revision(int probability) =>
            random.Next(probability) == 0 ? random.NextInt64(Math.Max(1, compacted), newest + 1) : 0;
        return generator.Range() with
        {
            Revision = random.Next(5) == 0 ? 0 : random.NextInt64(Math.Max(1, compacted), newest + 1),
            SortOrder = (RangeSortOrder)random.Next(3),
            SortTarget = random.Next(2) == 0 ? RangeSortTarget.Key : (RangeSortTarget)random.Next(5),
            MinModRevision = Revision(5),
            MaxModRevision = Revision(5),
            MinCreateRevision = Revision(8),
            MaxCreateRevision = Revision(8),
        };
    }
}
