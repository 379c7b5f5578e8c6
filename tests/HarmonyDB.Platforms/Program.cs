// What platforms.sh runs on a platform that has no .NET SDK: this program is published with its runtime.
using HarmonyDB.Platforms;

return args switch
{
    ["journal", var directory] => await EmbeddedJournal.RunAsync(directory),
    ["storage-tests", .. var names] => await StorageTests.RunAsync(names),
    _ => Usage(),
};

static int Usage()
{
    Console.Error.WriteLine("Usage: journal DIRECTORY | storage-tests [PART_OF_NAME...]");
    return 2;
}
