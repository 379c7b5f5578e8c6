namespace HarmonyDB.Cli.Commands.Flags;

/// <summary>Translates <c>--auth-token</c>, a type followed by its options, and <c>--auth-token-ttl</c>.</summary>
internal static class EtcdTokens
{
    private const string Flag = "auth-token";
    private const string Section = "harmony.server.auth";

    public static void Translate(EtcdTranslation to)
    {
        string[] parts = to.Flags.List(Flag);
        bool isJwt = parts is ["jwt", ..];
        if (parts is [string type, ..])
        {
            to.Set($"{Section}.token", Flag, type);
        }

        foreach (string[] option in parts.Skip(1).Select(part => part.Split('=', 2)))
        {
            string? setting = option switch
            {
                ["sign-method", _] => "jwt.sign-method",
                ["priv-key", _] => "jwt.private-key-file",
                ["pub-key", _] => "jwt.public-key-file",
                ["ttl", _] => "token-ttl",
                _ => null,
            };
            if (isJwt && setting is not null)
            {
                to.Set($"{Section}.{setting}", Flag, option[1]);
            }
            else
            {
                to.Flags.Reject(Flag, "it must be simple, or jwt with sign-method=, priv-key=, pub-key= and ttl=");
                return;
            }
        }

        if (to.Flags.Number("auth-token-ttl") is not { } seconds || seconds == 0)
        {
            return;
        }

        if (isJwt)
        {
            to.Flags.Notes.Add($"{to.Flags.Source("auth-token-ttl")} has no effect: as in etcd, a JWT takes ttl=.");
        }
        else
        {
            to.Set($"{Section}.token-ttl", "auth-token-ttl", $"{seconds}s");
        }
    }
}
