using System.Globalization;
using HarmonyDB.Samples.Accounts;

if (args is ["node", var directory, var port, var seedPorts])
{
    await Node.RunAsync(directory, int.Parse(port, CultureInfo.InvariantCulture), seedPorts.Split(','));
    return 0;
}

using var demo = new Demo();
try
{
    return await demo.RunAsync() ? 0 : 1;
}
catch (OperationCanceledException)
{
    Console.WriteLine("FAILED: the nodes have not finished in two minutes.");
    return 1;
}
