using HarmonyDB.Samples.Migration;

try
{
    MoveOptions? options = args is [_, var connection, var directory, .. var rest]
        ? new MoveOptions(connection, directory).With(rest)
        : null;
    switch (args)
    {
        case ["demo", var postgres]:
            await Demo.RunAsync(postgres);
            return 0;
        case ["in", ..] when options is not null:
            return await Move.InAsync(options);
        case ["out", ..] when options is not null:
            return await Move.OutAsync(options);
        case ["verify", ..] when options is not null:
            return await Move.VerifyAsync(options);
        case ["--help" or "-h"]:
            Console.WriteLine(MoveOptions.Usage);
            return 0;
        default:
            Console.Error.WriteLine(MoveOptions.Usage);
            return 2;
    }
}
catch (Exception e)
{
    Console.Error.WriteLine($"error: {e.Message}");
    return 3;
}
