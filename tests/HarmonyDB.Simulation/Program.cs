using HarmonyDB.Simulation;

if (args is ["--help" or "-h" or "help", ..])
{
    Console.WriteLine(RunOptions.Usage);
    return 0;
}

try
{
    return new SimulationRun(RunOptions.Parse(args), Console.Out).Run();
}
catch (FormatException exception)
{
    Console.Error.WriteLine(exception.Message);
    Console.Error.WriteLine(RunOptions.Usage);
    return 2;
}
