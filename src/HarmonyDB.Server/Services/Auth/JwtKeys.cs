using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using HarmonyDB.Configuration;
using Jose;
using JwtSettings = HarmonyDB.Configuration.JwtSettings;

namespace HarmonyDB.Server.Services;

/// <summary>The algorithm and keys of JSON Web Tokens, as the library takes them.</summary>
/// <param name="Algorithm">The only one that is accepted.</param>
/// <param name="Signing">Null if this member only verifies.</param>
/// <param name="Verifying">The public key, or the shared secret.</param>
internal sealed record JwtKeys(JwsAlgorithm Algorithm, object? Signing, object Verifying)
{
    private const int MinSecretBytes = 32;

    /// <summary>Reads the files, and signs and verifies a token with them.</summary>
    /// <exception cref="ConfigurationProblemException">They cannot be used.</exception>
    public static JwtKeys Load(JwtSettings settings)
    {
        if (settings.Problem is { } problem)
        {
            throw new ConfigurationProblemException(problem);
        }

        string method = settings.SignMethod;
        try
        {
            object? signing = settings.PrivateKeyFile is { } file ? Read(file, method[0]) : null;
            object verifying =
                settings.PublicKeyFile is { } other && method[0] != 'H' ? Read(other, method[0]) : signing!;
            var keys = new JwtKeys(Enum.Parse<JwsAlgorithm>(method), signing, verifying);
            if (signing is not null)
            {
                JWT.Verify(JWT.Encode("{}", signing, keys.Algorithm), verifying, keys.Algorithm);
            }

            return keys;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException
            or CryptographicException or JoseException)
        {
            throw new ConfigurationProblemException(
                $"The key files of harmony.server.auth.jwt cannot be used for {method}: {e.Message} Name a matching "
                + "pair of PEM files without a passphrase, or for HS a file with the secret.");
        }
    }

    private static object Read(string file, char family)
    {
        if (family == 'H')
        {
            byte[] secret = File.ReadAllBytes(file);
            return secret.Length >= MinSecretBytes
                ? secret
                : throw new CryptographicException($"The secret has fewer than {MinSecretBytes} bytes.");
        }

        string pem = File.ReadAllText(file);
        if (pem.Contains("BEGIN CERTIFICATE", StringComparison.Ordinal)
            && !pem.Contains("KEY-----", StringComparison.Ordinal))
        {
            using var certificate = X509Certificate2.CreateFromPem(pem);
            pem = PemEncoding.WriteString("PUBLIC KEY", certificate.PublicKey.ExportSubjectPublicKeyInfo());
        }

        AsymmetricAlgorithm key = family == 'E' ? ECDsa.Create() : RSA.Create();
        key.ImportFromPem(pem);
        return key;
    }
}
