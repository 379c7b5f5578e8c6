using HarmonyDB.Samples.Migration;

try
{
    switch (args)
    {
        case ["demo", var postgres]:
            await Demo.RunAsync(postgres);
            return 0;
        case ["in", var postgres, var directory]:
            return await Move.InAsync(postgres, directory) ? 0 : 1;
        case ["out", var postgres, var directory]:
            await Move.OutAsync(postgres, directory);
            return 0;
        case ["verify", var postgres, var directory]:
            await Move.VerifyAsync(postgres, directory);
            return 0;
        default:
            Console.Error.WriteLine("usage: demo CONNECTION | in|out|verify CONNECTION DIRECTORY");
            return 2;
    }
}
catch (Exception e)
{
    Console.Error.WriteLine($"error: {e.Message}");
    return 3;
}
