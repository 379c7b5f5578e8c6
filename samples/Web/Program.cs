using System.Security.Claims;
using Akka.Cluster.Hosting;
using Akka.Hosting;
using Akka.Remote.Hosting;
using HarmonyDB.Hosting;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
int port = builder.Configuration.GetValue("port", 4051);
string[] seeds = (builder.Configuration["seeds"] ?? "4051,4052,4053").Split(',');

builder.Services.AddHarmonyDbCache().AddSession();
builder.Services.AddDataProtection().PersistKeysToHarmonyDb("shop");

builder.Services.AddAuthentication().AddCookie();
builder.Services.AddHarmonyDb();
builder.Services.AddAkka("shop", akka => akka
    .WithRemoting("127.0.0.1", port)
    .WithClustering(new() { SeedNodes = [.. seeds.Select(p => $"akka.tcp://shop@127.0.0.1:{p}")], Roles = ["harmony"] })
    .WithHarmonyDb(db => db.DataDirectory = $"data/{port}"));

WebApplication app = builder.Build();
app.UseSession();

// A real application checks a password first.
app.MapPost("/login/{name}", (string name) =>
    Results.SignIn(new ClaimsPrincipal(new ClaimsIdentity([new Claim(ClaimTypes.Name, name)], "demo"))));

app.MapPost("/visit", async Task<string> (HttpContext context, CancellationToken aborted) =>
{
    await context.Session.LoadAsync(aborted);
    int visits = (context.Session.GetInt32("visits") ?? 0) + 1;
    context.Session.SetInt32("visits", visits);

    // The middleware would commit only after the response, and only log a failure.
    await context.Session.CommitAsync(aborted);
    return $"Visit {visits} of {context.User.Identity?.Name ?? "a guest"}";
});

await app.RunAsync();
