using System.Buffers;
using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using static HarmonyDB.Messages.StreamResult.Types;

namespace HarmonyDB.Streams;

/// <summary>Converts the API's repairs and their records to messages, and back.</summary>
internal static class EventRepairEncoding
{
    /// <summary>The terms of a step, with the current time.</summary>
    /// <exception cref="InvalidRequestException">They break a rule.</exception>
    public static RepairTerms TermsOf(RepairStep step) =>
        EventRepairRules.Problem(step.Kind, step.Options, step.Rewrite) is { } problem
            ? throw new InvalidRequestException(InvalidRequestReason.Malformed, problem)
            : new()
            {
                Kind = (int)step.Kind,
                Snapshots = (int)step.Options.Snapshots,
                KeepsMeaning = step.Options.KeepsMeaning,
                IgnoresRules = step.Options.IgnoresRules,
                IsDryRun = step.Options.IsDryRun,
                Time = DateTime.UtcNow.Ticks,
                Reason = step.Options.Reason,
                Operator = step.Options.Operator,
                Rewrite = step.Rewrite,
                RewriteThrough = step.RewriteThrough,
                Finishes = step.Finishes,
            };

    /// <summary>The content of a step's command.</summary>
    /// <exception cref="InvalidRequestException">It breaks a limit.</exception>
    public static byte[] ContentOf(RepairStep step)
    {
        if (step.Changes.Sum(change => (long)(change.Replacement?.Data.Length ?? 0)) > StreamLayout.MaxAppendBytes)
        {
            throw new InvalidRequestException(
                InvalidRequestReason.RequestTooLarge,
                $"A replacement may take {StreamLayout.MaxAppendBytes >> 20} MiB at most.");
        }

        return new RepairBatch { Events = { step.Changes.Select(change => Encode(change, step)) } }.ToByteArray();
    }

    /// <summary>The result of a step.</summary>
    public static RepairStepResult ResultOf(StreamResult result)
    {
        RepairOutcome outcome = result.Outcome switch
        {
            Outcome.Done => RepairOutcome.Done,
            Outcome.EventChanged => RepairOutcome.EventChanged,
            Outcome.SnapshotsNeedChoice => RepairOutcome.SnapshotsNeedChoice,
            Outcome.EarlierEventsDeleted => RepairOutcome.EarlierEventsDeleted,
            Outcome.TooManySnapshots => RepairOutcome.TooManySnapshots,
            _ => RepairOutcome.EventMissing,
        };
        return new RepairStepResult(outcome, result.DeletedSnapshots, result.RejectedPosition, result.Position);
    }

    /// <summary>A record, without its stream.</summary>
    public static RepairEntry ToEntry(RepairRecord record) => new()
    {
        Number = record.Number,
        Time = record.Time.UtcTicks,
        Kind = (int)record.Kind,
        Reason = record.Reason,
        Operator = record.Operator,
        Rewrite = record.Rewrite,
        RewriteThrough = record.RewriteThrough,
        User = record.User,
        Sequence = record.SequenceNumber,
        Position = record.Position,
        LastPosition = record.LastPosition,
        Events = record.Events,
        DeletedSnapshots = record.DeletedSnapshots,
    };

    /// <summary>A record of a page.</summary>
    public static RepairRecord ToRecord(RepairEntry entry) =>
        new(entry.Number, new DateTimeOffset(entry.Time, TimeSpan.Zero), (RepairKind)entry.Kind, entry.Reason)
        {
            Operator = entry.Operator,
            Rewrite = entry.Rewrite,
            RewriteThrough = entry.RewriteThrough,
            User = entry.User,
            Stream = entry.Stream.ToStringUtf8(),
            SequenceNumber = entry.Sequence,
            Position = entry.Position,
            LastPosition = entry.LastPosition,
            Events = entry.Events,
            DeletedSnapshots = entry.DeletedSnapshots,
            KeptSnapshots = entry.KeptSnapshots,
            IgnoredRules = entry.IgnoredRules,
        };

    private static RepairedEvent Encode(EventChange change, RepairStep step)
    {
        var encoded = new RepairedEvent { Position = change.Position, Hash = change.Hash };

        // A dry run is in the log too, and needs no data there.
        if (change.Replacement is { Data: var data } && !step.Options.IsDryRun)
        {
            encoded.Data = UnsafeByteOperations.UnsafeWrap(data);
        }

        if (change.Replacement?.Tags is { } tags)
        {
            encoded.Tags = EncodeTags(tags);
        }

        return encoded;
    }

    private static ByteString EncodeTags(IReadOnlyList<string> tags)
    {
        if (tags.Count > StreamLayout.MaxTags)
        {
            throw new InvalidRequestException(
                InvalidRequestReason.Malformed, $"An event may have {StreamLayout.MaxTags} tags at most.");
        }

        var output = new ArrayBufferWriter<byte>();
        foreach (string tag in tags)
        {
            EventCodec.Write(output, StreamEncoding.Name(tag).Span);
        }

        return UnsafeByteOperations.UnsafeWrap(output.WrittenMemory);
    }
}
