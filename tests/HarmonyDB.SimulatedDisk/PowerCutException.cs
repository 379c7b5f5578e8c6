namespace HarmonyDB.Storage.Files;

/// <summary>The simulated power is off. <see cref="SimulatedDisk.Crash"/> turns it on again.</summary>
internal sealed class PowerCutException : DiskStoppedException
{
    /// <summary>Creates the exception.</summary>
    public PowerCutException()
        : base("The simulated power is off; crash the disk to continue.")
    {
    }
}
