using System.Text;

namespace HarmonyDB.Configuration;

/// <summary>
/// <c>harmony.server.auth</c>: how clients log in. Whether they must is replicated state, not a setting.
/// </summary>
internal sealed record ServerAuthSettings
{
    /// <summary>The setting of <see cref="RootPassword"/>.</summary>
    internal const string RootPasswordSetting = "harmony.server.auth.root-password";

    /// <summary>The longest password in bytes: all that bcrypt reads.</summary>
    internal const int MaxPasswordBytes = 72;

    /// <summary>How JSON Web Tokens are signed; null, the default, for simple tokens.</summary>
    public JwtSettings? Jwt { get; init; }

    /// <summary>
    /// How long a simple token may be unused on a member, or a JWT lasts. 1 s to 365 days. Default: 5 min.
    /// </summary>
    public TimeSpan TokenTimeToLive { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>The work factor of new password hashes, 4 to 31. Default: 10.</summary>
    public int BcryptCost { get; init; } = 10;

    /// <summary>With it the server enables authentication, and creates root if there is none; null for off.</summary>
    internal string? RootPassword { get; init; }

    internal static ServerAuthSettings From(SettingsReader reader)
    {
        const string Section = "harmony.server.auth";
        string token = reader.Text($"{Section}.token");
        var jwt = new JwtSettings
        {
            SignMethod = reader.Text($"{Section}.jwt.sign-method"),
            PrivateKeyFile = reader.FilePath($"{Section}.jwt.private-key-file") is { Length: > 0 } key ? key : null,
            PublicKeyFile = reader.FilePath($"{Section}.jwt.public-key-file") is { Length: > 0 } open ? open : null,
        };
        string? problem = token switch
        {
            "jwt" => jwt.Problem,
            not "simple" => $"{Section}.token is \"{token}\"; it must be simple or jwt.",
            _ when (jwt.PrivateKeyFile ?? jwt.PublicKeyFile) is not null =>
                $"{Section}.jwt.{(jwt.PrivateKeyFile is null ? "public" : "private")}-key-file is set, but "
                + $"{Section}.token is simple. Set it to jwt, or remove the file.",
            _ => jwt.MethodProblem,
        };
        if (problem is not null)
        {
            reader.Problems.Add(problem);
        }

        string password = reader.IsOff(RootPasswordSetting) ? "" : reader.Text(RootPasswordSetting);
        if (Encoding.UTF8.GetByteCount(password) > MaxPasswordBytes)
        {
            reader.Problems.Add($"{RootPasswordSetting} may have {MaxPasswordBytes} bytes; bcrypt ignores the rest.");
        }

        return new ServerAuthSettings
        {
            RootPassword = password is [] ? null : password,
            Jwt = token == "jwt" ? jwt : null,
            TokenTimeToLive = reader.Duration($"{Section}.token-ttl", TimeSpan.FromSeconds(1), TimeSpan.FromDays(365)),
            BcryptCost = reader.Number($"{Section}.bcrypt-cost", 4, 31),
        };
    }
}

/// <summary><c>harmony.server.auth.jwt</c>. The files are read when the server starts.</summary>
internal sealed record JwtSettings
{
    /// <summary><c>RS</c>, <c>PS</c>, <c>ES</c> or <c>HS</c>, followed by 256, 384 or 512. Default: RS256.</summary>
    public string SignMethod { get; init; } = "RS256";

    /// <summary>The private key in PEM, or the shared secret of HS. Without it the server issues no tokens.</summary>
    public string? PrivateKeyFile { get; init; }

    /// <summary>The public key in PEM; null to take it from the private key.</summary>
    public string? PublicKeyFile { get; init; }

    /// <summary>Why these settings cannot be used; null if they can.</summary>
    internal string? Problem => MethodProblem
        ?? (PrivateKeyFile is null && (PublicKeyFile is null || SignMethod[0] == 'H')
            ? "harmony.server.auth.token is jwt, but harmony.server.auth.jwt.private-key-file is not set."
            : null);

    internal string? MethodProblem =>
        SignMethod.Length == 5 && SignMethod[..2] is "RS" or "PS" or "ES" or "HS"
            && SignMethod[2..] is "256" or "384" or "512"
            ? null
            : $"harmony.server.auth.jwt.sign-method is \"{SignMethod}\"; it must be RS, PS, ES or HS, followed by 256, "
                + "384 or 512.";
}
