using static HarmonyDB.Messages.WireFields;

namespace HarmonyDB.Messages;

/// <summary>The tags in commands.proto of a transaction, an operation, a put or a delete, and a comparison.</summary>
internal static class TxnTags
{
    public const byte Compares = (1 << 3) | Delimited;
    public const byte Success = (2 << 3) | Delimited;

    public const byte Put = (1 << 3) | Delimited;
    public const byte Delete = (2 << 3) | Delimited;
    public const byte Nested = (4 << 3) | Delimited;

    public const byte Key = (1 << 3) | Delimited;
    public const byte Value = (2 << 3) | Delimited;
    public const byte Lease = 3 << 3;

    public const byte CompareResult = 1 << 3;
    public const byte CompareTarget = 2 << 3;
    public const byte CompareKey = (3 << 3) | Delimited;
    public const byte CompareEnd = (4 << 3) | Delimited;
    public const byte CompareValue = (5 << 3) | Delimited;
    public const byte CompareNumber = 6 << 3;
}
