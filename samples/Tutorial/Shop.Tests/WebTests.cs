using System.Net.Http.Json;
using HarmonyDB.Testing;
using Microsoft.AspNetCore.Mvc.Testing;

namespace Shop.Tests;

public sealed class WebTests
{
    [Fact]
    public async Task Sale_IsCounted()
    {
        await using var factory = new WebApplicationFactory<Program>();
        using HttpClient shop = factory.WithWebHostBuilder(host => host
            .UseSetting("Harmony:Temporary", "true")
            .UseSetting("api", $"http://127.0.0.1:{FreePorts.Take(1)[0]}")).CreateClient();

        using HttpResponseMessage sale = await shop.PostAsync("/sales/apple", null);

        Assert.Equal(new Receipt("till-1", 1), await sale.Content.ReadFromJsonAsync<Receipt>());
        Assert.Equal(1, await shop.GetFromJsonAsync<int>("/sales/apple"));
    }
}
