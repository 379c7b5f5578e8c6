using HarmonyDB.Samples.Migration;

switch (args)
{
    case ["demo", var postgres]:
        await Demo.RunAsync(postgres);
        return 0;
    case ["in", var postgres, var directory]:
        return await Move.InAsync(postgres, directory) ? 0 : 1;
    case ["out", var postgres, var directory] when Directory.Exists(directory):
        await Move.OutAsync(postgres, directory);
        return 0;
    case ["verify", var postgres, var directory] when Directory.Exists(directory):
        await Move.VerifyAsync(postgres, directory);
        return 0;
    default:
        Console.Error.WriteLine("usage: demo CONNECTION | in CONNECTION DIR | out|verify CONNECTION EXISTING-DIR");
        return 2;
}
