using HarmonyDB.Archive;

namespace Shop;

public sealed class ShopArchive(IConfiguration configuration)
{
    public void Configure(ArchiveOptions archive)
    {
        archive.Url = "archive";
        archive.Keys = [configuration["ARCHIVE_KEY"] ?? throw new InvalidOperationException("Set ARCHIVE_KEY.")];
    }

    public async Task RestoreAsync(string mark, string dataDirectory)
    {
        var options = new ArchiveOptions();
        Configure(options);
        await new HarmonyArchive(options).RestoreAsync(dataDirectory, new() { Mark = mark, TakeOver = true });
    }
}
