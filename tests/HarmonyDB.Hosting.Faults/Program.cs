using HarmonyDB.Hosting.Faults;
using HarmonyDB.Testing;

const string Usage = """
    usage: HarmonyDB.Hosting.Faults VERB [OPTION VALUE] ...

      leases        partitions, pauses and kills in an Akka.Cluster: never two holders of a lease, never two singletons,
                    and exactly one side survives (needs root and iproute2)
                    --rounds N (9)  --splits N (1) more that leave no quorum  --nodes N (5), 3 with data  --seed N (random)
      blocked-pool  tasks block the leader's thread pool for 3 s; there must be no election
                    --rounds N (10)  --tasks N (64)  --min-pool-threads N|off (the default setting)
    """;

try
{
    if (args is [Application.Verb, string settings])
    {
        return await Application.RunAsync(settings);
    }

    var arguments = new Arguments(args, "--rounds", "--splits", "--nodes", "--seed", "--tasks", "--min-pool-threads");
    return arguments.Verb switch
    {
        "leases" => await LeasesRun.RunAsync(
            arguments.Number("--rounds", 9, 0, 1_000),
            arguments.Number("--splits", 1, 0, 1_000),
            arguments.Number("--nodes", 5, 3, NetworkNamespaces.NodesMaximum),
            arguments.Number("--seed", Random.Shared.Next(), 0, int.MaxValue)),
        "blocked-pool" => await BlockedPoolRun.RunAsync(
            arguments.Number("--rounds", 10, 1, 1_000),
            arguments.Number("--tasks", 64, 1, 1_000),
            arguments.Options.GetValueOrDefault("--min-pool-threads")),
        _ => throw new FormatException($"'{arguments.Verb}' is no verb."),
    };
}
catch (FormatException exception)
{
    Console.Error.WriteLine($"{exception.Message}\n{Usage}");
    return 2;
}
catch (InvalidOperationException exception)
{
    Console.Error.WriteLine($"FAILED: {exception.Message}");
    return 1;
}
