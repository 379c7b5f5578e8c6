namespace HarmonyDB.Simulation;

/// <summary>
/// Checks the clients' responses: against the agreed history, by revisions, and key by key as a linearizable register.
/// </summary>
internal static class HistoryChecks
{
    /// <summary>Checks a history.</summary>
    /// <param name="history">Every operation, in the order of their beginnings.</param>
    /// <param name="committed">What the cluster agreed on.</param>
    /// <param name="attempts">What the brokers were given.</param>
    /// <exception cref="SimulationFailedException">It cannot be true.</exception>
    public static void Check(IReadOnlyList<ClientOperation> history, CommittedLog committed, WriteAttempts attempts)
    {
        var agreed = new AgreedAnswers(committed.Entries, attempts);
        AgainstAgreed(history, agreed);
        Revisions(history);
        foreach (IGrouping<int, ClientOperation> key in history.GroupBy(o => o.Key))
        {
            Linearizable(key.Key, key, agreed);
        }
    }

    // Every acknowledged write is in the final history, and had the response that history gives.
    private static void AgainstAgreed(IReadOnlyList<ClientOperation> history, AgreedAnswers agreed)
    {
        foreach (ClientOperation operation in history)
        {
            if (!operation.Writes || operation.Outcome != OperationOutcome.Done)
            {
                continue;
            }

            if (!agreed.TryFind(operation, out AgreedAnswer answer))
            {
                throw new SimulationFailedException($"An acknowledged write is not in the final history: {operation}.");
            }

            bool sawIt = operation.Saw switch
            {
                ClientOperation.SawNothing => true,
                ClientOperation.SawSomething => answer.Saw != 0,
                _ => operation.Saw == answer.Saw,
            };
            if (operation.Revision != answer.Revision || !sawIt)
            {
                throw new SimulationFailedException(
                    $"The final history gives {answer}, but the client was told: {operation}.");
            }
        }
    }

    // Revisions count all writes of the cluster: a call that begins after another's end gets no lower one, whatever the
    // key.
    private static void Revisions(IReadOnlyList<ClientOperation> history)
    {
        ClientOperation[] ends = [.. history.Where(o => o.Outcome == OperationOutcome.Done)];
        Array.Sort(Array.ConvertAll(ends, o => o.End), ends);
        int ended = 0;
        long highest = 0;
        foreach (ClientOperation operation in history)
        {
            for (; ended < ends.Length && ends[ended].End < operation.Begin; ended++)
            {
                highest = Math.Max(highest, ends[ended].Revision);
            }

            if (operation.Outcome == OperationOutcome.Done && operation.Revision < highest)
            {
                throw new SimulationFailedException($"Revision {highest} was told before this began: {operation}.");
            }
        }
    }

    private static void Linearizable(int key, IEnumerable<ClientOperation> operations, AgreedAnswers agreed)
    {
        var register = new List<RegisterOperation>(operations.Count());
        foreach (ClientOperation operation in operations)
        {
            bool isKnown = operation.Outcome == OperationOutcome.Done;
            if (!isKnown && (operation.Outcome == OperationOutcome.NotTaken || !operation.Writes))
            {
                continue;
            }

            // Where the agreed history has it; reads come after what they saw applied. It is only where the checker
            // looks first.
            bool isPlaced = agreed.TryFind(operation, out AgreedAnswer answer);
            register.Add(new RegisterOperation
            {
                Begin = operation.Begin,
                End = isKnown ? operation.End : long.MaxValue,
                Writes = operation.Writes,
                Value = operation.Deletes ? 0 : operation.Id,
                Saw = operation.Saw,
                Hint = isPlaced ? answer.Place : RegisterOperation.NoHint,
            });
        }

        LinearizabilityResult result = LinearizabilityChecker.Check(register);
        if (result != LinearizabilityResult.Linearizable)
        {
            string list = string.Join(Environment.NewLine, operations.Where(o => o.Outcome != OperationOutcome.NotTaken)
                .TakeLast(40)
                .Select(o => $"  {o.Begin}..{o.End} {o}"));
            throw new SimulationFailedException(
                $"The history of key {key} is {result}; its last operations:{Environment.NewLine}{list}");
        }
    }
}
