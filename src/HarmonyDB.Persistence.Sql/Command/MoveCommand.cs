namespace HarmonyDB.Persistence.Sql;

/// <summary>Turns a command line into a run, and the run's outcome into text and an exit code.</summary>
internal static class MoveCommand
{
    private const int Verified = 0;
    private const int StillWritten = 1;
    private const int WrongArguments = 2;
    private const int Failed = 3;
    private const int Interrupted = 130;

    public static async Task<int> RunAsync(
        Func<MoveArguments, Application> readSettings,
        IReadOnlyList<string> args,
        TextWriter? writer,
        CancellationToken token)
    {
        // Async LINQ would post to the caller's synchronization context.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        var output = new MoveOutput(writer);
        MoveArguments arguments;
        try
        {
            arguments = MoveArguments.Parse(args);
        }
        catch (FormatException e)
        {
            output.Error($"{e.Message} See {MoveArguments.CommandName} --help.");
            return WrongArguments;
        }

        if (arguments.Action == MoveAction.Help)
        {
            Array.ForEach(MoveArguments.Usage.ReplaceLineEndings("\n").Split('\n'), output.Line);
            return Verified;
        }

        foreach (string key in arguments.Settings.Where(setting => setting.FollowsFlag).Select(setting => setting.Key)
            .Where(key => !HarmonyPlace.IsConnectionKey(key)))
        {
            output.Line($"Note: code that reads {key} before Build() has missed it. Put settings before the flags.");
        }

        var secrets = new Secrets();
        try
        {
            return await MoveAsync(readSettings(arguments), arguments, secrets, output, token).ConfigureAwait(false);
        }
        catch (Exception) when (token.IsCancellationRequested)
        {
            output.Error("Interrupted. Run it again to continue.");
            return Interrupted;
        }
        catch (MoveException e)
        {
            string cause = e.InnerException is { } inner ? $" The cause: {secrets.Hide(MessageOf(inner))}" : "";
            output.Error(e.Message + cause);
            return Failed;
        }
        catch (Exception e)
        {
            output.Error($"{secrets.Hide(MessageOf(e))} The source is unchanged, and another run continues this one.");
            return Failed;
        }
    }

    private static string MessageOf(Exception e)
    {
        string root = e.GetBaseException().Message;
        return (e.Message.Contains(root, StringComparison.Ordinal) ? e.Message : $"{e.Message} ({root})")
            .ReplaceLineEndings(" ");
    }

    private static async Task<int> MoveAsync(
        Application application, MoveArguments arguments, Secrets secrets, MoveOutput output, CancellationToken token)
    {
        MovePlan plan = await MovePlan.ReadAsync(application, arguments, secrets, token).ConfigureAwait(false);
        var serializers = new RowSerializers(application, arguments.SerializerId);
        await using var serializerDisposal = serializers.ConfigureAwait(false);
        var context = new MoveContext(output, serializers, token)
        {
            IsBack = arguments.Action == MoveAction.Back,
            IsLastRun = arguments.IsLastRun,
            IsAfterSwitch = arguments.IsAfterSwitch,
            KeepsOffsets = arguments.KeepsOffsets ?? arguments.Action == MoveAction.Back,
            Skipped = arguments.Skipped,
        };
        var run = new MoveRun(plan, arguments, context);
        bool wasIdle;
        await using (run.ConfigureAwait(false))
        {
            Task<bool> outcome = arguments.Action switch
            {
                MoveAction.Back => run.BackAsync(),
                MoveAction.Verify => run.VerifyAsync(),
                _ => run.InAsync(),
            };
            wasIdle = await outcome.ConfigureAwait(false);
        }

        IEnumerable<string> end = (arguments.Action, wasIdle, arguments.IsDryRun) switch
        {
            (MoveAction.Back, false, _) =>
                ["HarmonyDB is still being written. Stop the application, empty the tables, and run this again."],
            (MoveAction.In, false, _) =>
                ["The SQL tables are still being written. Stop the application, and run this again with --last-run."],
            (_, false, _) => ["The SQL tables are still being written. Stop the application, and run this again."],
            (MoveAction.Verify, _, _) when arguments.IsAfterSwitch =>
                ["What HarmonyDB still has of the SQL tables is equal."],
            (MoveAction.Verify, _, _) => ["The databases are equal."],
            (_, _, true) => ["Nothing was written. Run it without --dry-run to move."],
            (MoveAction.Back, _, _) => NextSteps.AfterBack(plan, context.KeepsOffsets, run.HasLargeGap),
            _ => NextSteps.AfterIn(plan, run.IsPartial),
        };
        foreach (string line in end)
        {
            output.Line(line);
        }

        return wasIdle ? Verified : StillWritten;
    }
}
