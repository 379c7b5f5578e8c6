namespace HarmonyDB.Messages;

internal sealed partial class StreamCommand
{
    /// <summary>Whether it changes events or the records of their repairs.</summary>
    public bool NeedsRepairRole =>
        ActionCase is ActionOneofCase.Repair or ActionOneofCase.ImportRepair or ActionOneofCase.ForgetRewrite;
}
