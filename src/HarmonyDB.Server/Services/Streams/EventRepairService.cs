using HarmonyDB.Client;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Grpc;
using HarmonyDB.Server.Journal;
using HarmonyDB.Server.Rpc;

namespace HarmonyDB.Server.Services;

/// <summary>The repairs of the service <c>harmonydb.Journal</c>.</summary>
internal sealed class EventRepairService(IHarmonyDb database)
{
    private const int RecordsPerResponse = 256;

    /// <summary>Executes a write that is a repair, concerns the records of repairs, or drops snapshots.</summary>
    public async Task<WriteResponse> WriteAsync(WriteRequest request, CancellationToken cancellationToken)
    {
        IOwnStreams streams = StreamsOf(request.Journal);
        if (request.ImportRepair is { } record)
        {
            await streams.ImportRepairAsync(EventRepairConversions.ToRecord(record), cancellationToken);
            return new WriteResponse { Succeeded = true };
        }

        if (request.HasForgetRewrite)
        {
            return new() { Succeeded = await streams.ForgetRewriteAsync(request.ForgetRewrite, cancellationToken) };
        }

        if (request.DropSnapshots is { } range)
        {
            long highest = range.HasMaxSequenceNumber ? range.MaxSequenceNumber : long.MaxValue;
            return new WriteResponse
            {
                Succeeded = await streams
                    .DropSnapshotsAsync(request.Stream, range.MinSequenceNumber, highest, cancellationToken),
            };
        }

        RepairStep step = EventRepairConversions.ToStep(request.Repair, request.Stream);
        if (EventRepairRules.Problem(step.Kind, step.Options, step.Rewrite) is { } problem)
        {
            throw new GrpcStatusException(GrpcStatusCode.InvalidArgument, $"harmonydb: {problem}");
        }

        if (request.Repair.WithProjections)
        {
            RepairReport report = await RepairOneAsync(request, step, cancellationToken);
            return new WriteResponse { Succeeded = report.Outcome == RepairReport.Types.Outcome.Done, Repair = report };
        }

        RepairStepResult result = await streams.RepairAsync(step, cancellationToken);
        return new WriteResponse
        {
            Succeeded = result.Outcome == RepairOutcome.Done,
            Position = result.JournalPosition,
            Repair = new RepairReport
            {
                Outcome = (RepairReport.Types.Outcome)result.Outcome,
                DeletedSnapshots = result.DeletedSnapshots,
                RejectedPosition = result.RejectedPosition,
                CoversProjections = true,
            },
        };
    }

    /// <summary>Whether a journal has records.</summary>
    public ValueTask<bool> HasAnyAsync(string journal, CancellationToken cancellationToken) =>
        StreamsOf(journal).ListRepairsAsync(0, cancellationToken).AnyAsync(cancellationToken);

    /// <summary>Sends a journal's records, in at least one response.</summary>
    public async Task ListAsync(ListRepairsRequest request, RpcStream<ListRepairsRequest, ListRepairsResponse> call)
    {
        IAsyncEnumerable<RepairRecord> records =
            StreamsOf(request.Journal).ListRepairsAsync(request.After, call.Cancellation);
        await foreach (RepairRecord[] page in (request.HasLast ? records.TakeLast(request.Last) : records)
            .Chunk(RecordsPerResponse).DefaultIfEmpty([]))
        {
            await call.WriteAsync(
                new ListRepairsResponse { Repairs = { page.Select(EventRepairConversions.ToMessage) } });
        }
    }

    private static RepairReport ToReport(RepairResult result) => new()
    {
        Outcome = (RepairReport.Types.Outcome)result.Outcome,
        DeletedSnapshots = result.DeletedSnapshots,
        RejectedPosition = result.RejectedEvent?.Position ?? 0,
        PassedProjections =
        {
            from projection in result.PassedProjections ?? []
            select new RepairReport.Types.Projection { Name = projection.Name, Version = projection.Version },
        },
        ProjectionsUnknown = result.PassedProjections is null,
        ProjectionsError = result.ProjectionsError ?? "",
    };

    private IOwnStreams StreamsOf(string journal) => database.Streams(journal).Own();

    // The console's repairs, which go through the public API as those of the command line do.
    private async Task<RepairReport> RepairOneAsync(WriteRequest request, RepairStep step, CancellationToken token)
    {
        string journal = request.Journal;
        if (step.Changes is not [{ Position: > 0 } change])
        {
            throw new GrpcStatusException(
                GrpcStatusCode.InvalidArgument, "harmonydb: with_projections needs exactly one event's position");
        }

        var query = new EventQuery
        {
            After = change.Position - 1,
            Through = change.Position,
            IncludeSkipped = true,
            IncludeHeld = true,
        };
        StoredEvent? seen = (await StreamsOf(journal).ReadAsync(query, token).FirstOrDefaultAsync(token))?[0];
        if (seen is null || EventRepairRules.HashOf(seen) != change.Hash)
        {
            RepairOutcome outcome = seen is null ? RepairOutcome.EventMissing : RepairOutcome.EventChanged;
            return new RepairReport(ToReport(new RepairResult(outcome))) { RejectedPosition = change.Position };
        }

        if (request.Repair.ChecksPayload && change.Replacement is { Data: var data }
            && new ReplacementCheck(seen, newSerializer: null).ProblemOfData(data, "the new one") is { } problem)
        {
            throw new GrpcStatusException(GrpcStatusCode.InvalidArgument, $"harmonydb: {problem}");
        }

        var repairs = new JournalRepairs(database, journal);
        RepairReport report = ToReport(await (step.Kind switch
        {
            RepairKind.Skip => repairs.SkipAsync(seen, step.Options, token),
            RepairKind.Unskip => repairs.UnskipAsync(seen, step.Options, token),
            _ => repairs.ReplaceAsync(seen, change.Replacement!, step.Options, token),
        }));
        report.ReplacementHash = change.Replacement is { } content ? EventRepairRules.ContentHashOf(seen, content) : "";
        return report;
    }
}
