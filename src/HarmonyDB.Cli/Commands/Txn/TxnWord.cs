namespace HarmonyDB.Cli.Commands.Txn;

/// <summary>One word of an operation.</summary>
/// <param name="Text">The word without its quotes.</param>
/// <param name="IsOption">Whether it begins with two dashes outside quotes.</param>
internal readonly record struct TxnWord(string Text, bool IsOption);
