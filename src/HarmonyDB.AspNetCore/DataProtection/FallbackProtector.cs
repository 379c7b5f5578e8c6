using System.Security.Cryptography;
using Microsoft.AspNetCore.DataProtection;

namespace HarmonyDB.AspNetCore;

/// <summary>Protects under one application name, and also reads what was protected under a former one.</summary>
internal sealed class FallbackProtector(IDataProtector current, IDataProtector former) : IPersistedDataProtector
{
    public IDataProtector CreateProtector(string purpose) =>
        new FallbackProtector(current.CreateProtector(purpose), former.CreateProtector(purpose));

    public byte[] Protect(byte[] plaintext) => current.Protect(plaintext);

    public byte[] Unprotect(byte[] protectedData)
    {
        try
        {
            return current.Unprotect(protectedData);
        }
        catch (CryptographicException e) when (MayHaveFormerName(e))
        {
            return former.Unprotect(protectedData);
        }
    }

    public byte[] DangerousUnprotect(
        byte[] protectedData, bool ignoreRevocationErrors, out bool requiresMigration, out bool wasRevoked)
    {
        try
        {
            return ((IPersistedDataProtector)current)
                .DangerousUnprotect(protectedData, ignoreRevocationErrors, out requiresMigration, out wasRevoked);
        }
        catch (CryptographicException e) when (MayHaveFormerName(e))
        {
            requiresMigration = true;
            return ((IPersistedDataProtector)former)
                .DangerousUnprotect(protectedData, ignoreRevocationErrors, out _, out wasRevoked);
        }
    }

    // A failure to read the keys has a cause, and would only be waited for twice.
    private static bool MayHaveFormerName(CryptographicException failure) => failure.InnerException is null;
}
