// Builds the manual as a site in artifacts/site, and fails if a link or a redirect is broken.
using System.Diagnostics;
using HarmonyDB.Site;

if (args is not ([] or ["--serve", ..]) || !File.Exists("docfx.json"))
{
    Console.Error.WriteLine("Usage: dotnet run -c Release --project docs/site [-- --serve [--port N]]");
    return 2;
}

string root = Path.GetFullPath("../..");
string site = Path.Combine(root, "artifacts", "site");
string input = Path.Combine(root, "artifacts", "site-input");
foreach (string directory in new[] { site, input }.Where(Directory.Exists))
{
    Directory.Delete(directory, recursive: true);
}

string[] settings = ["docfx.json", "filter.yml", "toc.yml", "template/public/main.css", "template/public/main.js"];
foreach (string file in settings)
{
    Copy(file, file);
}

// docfx does not find ASP.NET Core's shared framework by itself.
string aspNetCore = Path.GetDirectoryName(typeof(Microsoft.AspNetCore.Http.HttpContext).Assembly.Location)!;
foreach (string file in new[] { aspNetCore, AppContext.BaseDirectory }.SelectMany(Directory.GetFiles))
{
    Copy(file, $"assemblies/{Path.GetFileName(file)}");
}

Copy(Path.Combine(root, "src/HarmonyDB.Server/WebConsole/Assets/logo.svg"), "harmony.svg");
new Pages(root, Path.Combine(input, "manual")).Add(Path.Combine(root, "README.md"));
File.WriteAllLines(Path.Combine(input, "manual", "toc.md"), Sidebar.Of(root));
File.WriteAllLines(Path.Combine(input, "index.md"), ["---", "redirect_url: manual/README.html", "---"]);

if (!Dotnet("tool", "restore")
    || !Dotnet("docfx", Path.Combine(input, "docfx.json"), "--warningsAsErrors", "--logLevel", "warning")
    || !Redirects.TryWrite("redirects.txt", Path.Combine(site, "manual", "docs"))
    || !LinkCheck.Passes(site))
{
    return 1;
}

Console.WriteLine($"The site is in {site}.");
return args is [] || Dotnet(["docfx", "serve", site, .. args[1..]]) ? 0 : 1;

void Copy(string file, string name)
{
    var copy = new FileInfo(Path.Combine(input, name));
    copy.Directory!.Create();
    File.Copy(file, copy.FullName, overwrite: true);
}

static bool Dotnet(params string[] arguments)
{
    using var process = Process.Start("dotnet", arguments);
    process.WaitForExit();
    return process.ExitCode == 0;
}
