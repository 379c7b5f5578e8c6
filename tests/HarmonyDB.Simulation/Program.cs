using HarmonyDB.Simulation;

if (args is ["--help" or "-h" or "help", ..])
{
    Console.WriteLine(RunOptions.Usage);
    return 0;
}

try
{
    var options = RunOptions.Parse(args);
    return options.IsLifecycle ? LifecycleRun.Run(options, Console.Out) : new SimulationRun(options, Console.Out).Run();
}
catch (FormatException exception)
{
    Console.Error.WriteLine(exception.Message);
    Console.Error.WriteLine(RunOptions.Usage);
    return 2;
}
