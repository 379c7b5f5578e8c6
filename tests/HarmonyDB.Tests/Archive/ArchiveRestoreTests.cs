using Google.Protobuf;
using HarmonyDB.Archive;
using HarmonyDB.Configuration;
using HarmonyDB.Messages;
using Xunit;

namespace HarmonyDB.Tests.Archive;

[Trait("Speed", "Slow")]
public sealed class ArchiveRestoreTests(RecordedArchive recorded) : IClassFixture<RecordedArchive>
{
    private readonly ArchiveScenario _scenario = recorded.Scenario;
    private readonly MemoryBucket _bucket = recorded.Scenario.Bucket.Copy();

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    [InlineData(5)]
    public async Task Restore_ToAMarkItsIndexOrItsTime_HasExactlyTheEarlierWrites(int count)
    {
        Assert.Equal(count, await CountAsync(new() { Mark = $"m{count}" }));
        Assert.Equal(count, await CountAsync(new() { Index = recorded.Marks[count - 1].Index }));
        Assert.Equal(count, await CountAsync(new() { Time = recorded.Marks[count - 1].Time }));
    }

    [Fact]
    public async Task Restore_AfterAGracefulStop_HasEveryWrite_AndOnlyReadsTheArchive()
    {
        List<double> progress = [];

        ArchiveRestoreResult result =
            await _scenario.Open(_bucket).RestoreAsync(_scenario.NewDirectory(), new() { Progress = progress.Add });

        Assert.Equal((6, 6), (result.Member.Content.Keys, result.Member.Content.Events));
        Assert.Equal(progress.Order(), progress);
        Assert.Equal(1, progress[^1]);
        Assert.Equal(_scenario.Bucket.Names(), _bucket.Names());
        Assert.All(_bucket.Objects.Values, stored => Assert.Equal(-1, stored.Content.AsSpan().IndexOf("secret-"u8)));
    }

    [Fact]
    public async Task Restore_OutsideTheArchive_NamesTheRange_WhoseEndsRestore()
    {
        ArchiveRange range = (await _scenario.Archive.StatusAsync()).Timelines.Single().Ranges.Single();

        foreach (ArchiveRestoreOptions target in (ArchiveRestoreOptions[])
        [
            new() { Time = range.From.AddMilliseconds(-1) }, new() { Time = range.To.AddMilliseconds(1) },
            new() { Index = range.LastIndex + 1 }, new() { Mark = "unknown" }, new() { Mark = "twice" },
        ])
        {
            await FailsAsync(target, ArchiveFailure.NotRestorable, range.ToString());
        }

        Assert.Equal(0, await CountAsync(new() { Time = range.From }));
        Assert.Equal(6, await CountAsync(new() { Time = range.To }));
    }

    [Theory]
    [InlineData("truncated")]
    [InlineData("flipped")]
    [InlineData("swapped")]
    [InlineData("removed")]
    public async Task Restore_OfADamagedObject_NamesIt_AndEarlierTimesStillRestore(string damage)
    {
        foreach (string name in (string[])[recorded.Marks[4].LastChunk, _bucket.Names("1/part/")[^1]])
        {
            _bucket.Objects.TryRemove(name, out var intact);
            byte[]? content = damage switch
            {
                "truncated" => intact.Content[..^1],
                "flipped" => [.. intact.Content[..60], (byte)~intact.Content[60], .. intact.Content[61..]],
                "swapped" => _bucket.Objects[recorded.Marks[0].LastChunk].Content,
                _ => null,
            };
            _ = content is not null && _bucket.Objects.TryAdd(name, (content, intact.CreatedAt));

            ArchiveStatus status = await _scenario.Open(_bucket).StatusAsync();
            if (damage is "truncated" or "removed")
            {
                Assert.False(status.IsHealthy);
                Assert.Contains(status.Problems, problem => problem.Contains(name, StringComparison.Ordinal));
            }

            // The older base takes the place of one whose damage shows in the listing.
            if (name.Contains("part", StringComparison.Ordinal) && damage != "flipped")
            {
                Assert.Equal(6, await CountAsync(new()));
            }
            else
            {
                await FailsAsync(new(), ArchiveFailure.Damaged, name);
            }

            Assert.Equal(2, await CountAsync(new() { Time = recorded.Marks[1].Time }));
            _bucket.Objects[name] = intact;
        }
    }

    [Fact]
    public async Task Restore_WhoseStateDiffersFromTheLeaders_Fails()
    {
        ArchiveObjects objects = _scenario.Open(_bucket).Objects;
        foreach (string name in _bucket.Names("1/log/"))
        {
            ChunkObject chunk = await objects.ReadAsync(name, ChunkObject.Parser, default);
            foreach (ChunkObject.Types.Entry entry in chunk.Entries.Where(e => e.Payload.Span.IndexOf("s6"u8) >= 0))
            {
                byte[] payload = entry.Payload.ToByteArray();
                int at = payload.AsSpan().IndexOf("secret-6"u8);
                payload.AsSpan(Math.Max(0, at), at < 0 ? 0 : 1).Fill((byte)'x');
                entry.Payload = ByteString.CopyFrom(payload);
            }

            await objects.DeleteAsync(name, default);
            await objects.CreateAsync(name, chunk, default);
        }

        await FailsAsync(new(), ArchiveFailure.Damaged, "state hash");
    }

    [Fact]
    public async Task Restore_OfALogThatEndsBeforeTheNewestBase_IsRefused()
    {
        foreach (string name in _bucket.Names("1/log/").SkipWhile(name => name != recorded.Marks[1].LastChunk))
        {
            _bucket.Objects.TryRemove(name, out _);
        }

        await FailsAsync(new(), ArchiveFailure.Damaged, "newest writes cannot be restored");
    }

    [Fact]
    public async Task Restore_AfterATakeoverWhoseClockWasAhead_HasAHigherRevision()
    {
        const long Ahead = long.MaxValue / 4;
        HarmonyArchive archive = _scenario.Open(_bucket);
        await archive.RestoreAsync(_scenario.NewDirectory(), new() { TakeOver = true });
        Catalog catalog = await Catalog.ReadAsync(archive.Objects, default);
        await catalog.UpdateAsync(catalog.Current!, timeline => timeline.Source.Founding.Revision = Ahead, default);

        Assert.True((await archive.RestoreAsync(_scenario.NewDirectory())).Member.Content.Revision > Ahead);
    }

    [Fact]
    public async Task Archive_WithoutItsCatalog_IsDamaged_NotEmpty()
    {
        Array.ForEach(_bucket.Names("catalog/"), name => _bucket.Objects.TryRemove(name, out _));

        await FailsAsync(new(), ArchiveFailure.Damaged, "catalog/000001 is missing");
    }

    [Fact]
    public async Task Keys_AnyOfThemReads_AndNoOther()
    {
        string other = ArchiveOptions.NewKey();

        Assert.Single((await _scenario.Open(_bucket, other, _scenario.Key).StatusAsync()).Timelines);
        ArchiveException error =
            await Assert.ThrowsAsync<ArchiveException>(() => _scenario.Open(_bucket, other).StatusAsync());
        Assert.Equal(ArchiveFailure.WrongKey, error.Failure);
    }

    [Fact]
    public async Task Prune_KeepsTheNewestBaseBeforeTheWindow_AndDeletesOlderDataADayAfterItsManifest()
    {
        HarmonyArchive archive = _scenario.Open(_bucket);
        Assert.Equal(0, await archive.PruneAsync());
        var early = new ArchiveRestoreOptions { Index = recorded.Marks[0].Index };
        ArchiveContent running = await ArchiveContent.ReadAsync(archive.Objects, default);

        _bucket.ClockAhead = TimeSpan.FromDays(100);
        await archive.PruneAsync();
        Assert.Single(_bucket.Names("1/base/"));
        await FailsAsync(early, ArchiveFailure.NotRestorable, "does not hold");
        ArchiveRestoreResult finished =
            await ArchiveRestore.RunAsync(running, _scenario.NewDirectory(), early, default);
        Assert.Equal(1, finished.Member.Content.Keys);

        _bucket.ClockAhead = TimeSpan.FromDays(102);
        await archive.PruneAsync();
        Assert.DoesNotContain(recorded.Marks[2].LastChunk, _bucket.Names());
        Assert.Equal((1, 2), (_bucket.Names("1/part/").Length, _bucket.Names("1/mark/").Length));
        Assert.Equal(6, await CountAsync(new()));
    }

    [Fact]
    public async Task Prune_InterruptedAtEachStep_LeavesAllThatIsListedRestorable()
    {
        for (int step = 1, left = 0; left <= 0; step++)
        {
            MemoryBucket bucket = _bucket.Copy();
            HarmonyArchive archive = _scenario.Open(bucket);
            left = step;
            bucket.LosesResponse = () => --left <= 0;
            foreach (int day in (int[])[100, 102])
            {
                bucket.ClockAhead = TimeSpan.FromDays(day);
                Assert.True(await Record.ExceptionAsync(() => archive.PruneAsync()) is null or ArchiveException);
            }

            ArchiveStatus status = await archive.StatusAsync();
            Assert.Empty(status.Problems);
            long oldest = await _scenario.CountAsync(new() { Time = status.Timelines[0].Ranges.Single().From }, bucket);
            Assert.True(oldest is 0 or 3);
        }
    }

    [Fact]
    public async Task Prune_WhileTheCurrentTimelineHasNoBase_DeletesNothing()
    {
        await _scenario.Open(_bucket).TakeOverAsync(7);
        _bucket.ClockAhead = TimeSpan.FromDays(100);

        Assert.Equal(0, await _scenario.Open(_bucket).PruneAsync());
        await FailsAsync(new(), ArchiveFailure.NotRestorable, "timeline 2 has no base");
        Assert.Equal(6, await CountAsync(new() { Timeline = 1 }));
    }

    [Fact]
    public async Task Prune_UnderAnImmutabilityPolicyBelowTheRetention_NeverFails_AndLeavesNothingBehind()
    {
        _bucket.Before = (action, name) => action == "delete"
            && _bucket.Objects[name].CreatedAt.AddDays(6) > TimeProvider.System.GetUtcNow() + _bucket.ClockAhead
                ? throw new ArchiveStoreException("409 BlobImmutableDueToPolicy", isTransient: false)
                : Task.CompletedTask;

        for (int day = 0; day < 20; day++)
        {
            _bucket.Age(TimeSpan.FromHours(25));
            await _scenario.Open(_bucket).PruneAsync();
        }

        Assert.Single(_bucket.Names("1/part/"));
        Assert.Single(_bucket.Names("1/expired/"));
        Assert.InRange(_bucket.Names("scratch/").Length, 1, 6);
        Assert.Equal(6, await CountAsync(new()));
    }

    [Fact]
    public async Task Prune_WithoutTheRightToDelete_Fails()
    {
        _bucket.Before = (action, _) => action == "delete" ? throw new IOException("403") : Task.CompletedTask;
        _bucket.Age(TimeSpan.FromDays(100));

        await Assert.ThrowsAsync<ArchiveException>(() => _scenario.Open(_bucket).PruneAsync());
    }

    [Fact]
    public async Task Restore_ThroughAnOutage_SaysSo_AndFinishes()
    {
        (string part, int failures, string notice) = (_bucket.Names("1/part/")[^1], 4, "");
        _bucket.Before = (_, name) =>
            name == part && failures-- > 0 ? throw new ArchiveStoreException("503", true) : Task.CompletedTask;
        var archive = new HarmonyArchive(new() { Store = new MemoryArchiveStore(_bucket.Url), Keys = [_scenario.Key] });

        ArchiveRestoreResult result =
            await archive.RestoreAsync(_scenario.NewDirectory(), new() { Notice = text => notice = text });

        Assert.Equal(6, result.Member.Content.Keys);
        Assert.Contains("503", notice, StringComparison.Ordinal);
    }

    [Fact]
    public async Task TakeOver_ThatWasAbandoned_BlocksNoOtherRestore()
    {
        await _scenario.Open(_bucket).RestoreAsync(_scenario.NewDirectory(), new() { Mark = "m1", TakeOver = true });

        string notice = "";
        Assert.Equal(1, await CountAsync(new() { Notice = text => notice = text }));
        Assert.Contains("name timeline 1", notice, StringComparison.Ordinal);
        Assert.Equal(1, await CountAsync(new() { Index = recorded.Marks[0].Index + 1 }));
        await _scenario.Open(_bucket)
            .RestoreAsync(_scenario.NewDirectory(), new() { Time = recorded.Marks[4].Time, TakeOver = true });
        Assert.Equal(5, await CountAsync(new()));
    }

    [Fact]
    public async Task TakeOver_OfAMistypedUrl_IsRefused() =>
        await Assert.ThrowsAsync<ArchiveException>(() => _scenario.Open(new MemoryBucket()).TakeOverAsync(7));

    [Fact]
    public void Url_ThatIsAConnectionString_IsRefusedWithoutQuotingIt()
    {
        var options = new ArchiveOptions { Url = "AccountName=a;AccountKey=hidden", Unencrypted = true };

        string message = Assert.Throws<ConfigurationProblemException>(() => new HarmonyArchive(options)).Message;
        Assert.DoesNotContain("hidden", message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Store_ThatOverwrites_IsRejected()
    {
        _bucket.Overwrites = true;

        ArchiveException error = await Assert.ThrowsAsync<ArchiveException>(() => _scenario.Open(_bucket).PruneAsync());
        Assert.Contains("If-None-Match", error.Message, StringComparison.Ordinal);
    }

    private Task<long> CountAsync(ArchiveRestoreOptions target) => _scenario.CountAsync(target, _bucket);

    private async Task FailsAsync(ArchiveRestoreOptions target, ArchiveFailure failure, string text)
    {
        (string directory, string[] before) = (_scenario.NewDirectory(), _bucket.Names());
        ArchiveException error = await Assert.ThrowsAsync<ArchiveException>(
            () => _scenario.Open(_bucket).RestoreAsync(directory, target with { TakeOver = true }));
        Assert.Contains(text, error.Message, StringComparison.Ordinal);
        Assert.Equal(failure, error.Failure);
        Assert.False(Directory.Exists(directory));
        Assert.Equal(before, _bucket.Names());
    }
}
