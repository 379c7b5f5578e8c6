namespace HarmonyDB.Benchmarks.Journal;

public enum Channel
{
    Web,
    Shop,
    Phone,
}

/// <summary>An event as applications declare them, for the default serializer.</summary>
public sealed record OrderPlaced(
    Guid Order,
    string Customer,
    string Item,
    int Quantity,
    decimal Price,
    string Currency,
    Channel Channel,
    DateTimeOffset PlacedAt,
    List<string> Coupons,
    bool IsGift)
{
    public static OrderPlaced Of(long number, int furtherCoupons) => new(
        Guid.NewGuid(),
        $"customer-{number % 10_000}",
        $"item-{number % 997}",
        1 + (int)(number % 5),
        (number % 20_000) / 100m,
        "EUR",
        (Channel)(number % 3),
        DateTimeOffset.UtcNow,
        CouponsOf(number, furtherCoupons),
        number % 7 == 0);

    private static List<string> CouponsOf(long number, int further)
    {
        List<string> coupons = number % 4 == 0 ? ["WELCOME"] : [];
        for (int i = 0; i < further; i++)
        {
            coupons.Add($"SEASON-{(number + i) * 7919 % 99_991}");
        }

        return coupons;
    }
}
