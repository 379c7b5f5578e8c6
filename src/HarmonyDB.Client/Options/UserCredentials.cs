namespace HarmonyDB.Server.Client;

/// <summary>The name and password that a client logs in with. The password is never printed.</summary>
public sealed class UserCredentials
{
    /// <summary>Creates the credentials.</summary>
    /// <exception cref="ArgumentException">The name is empty, or an argument is null.</exception>
    public UserCredentials(string name, string password)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentNullException.ThrowIfNull(password);
        Name = name;
        Password = password;
    }

    /// <summary>The user's name.</summary>
    public string Name { get; }

    internal string Password { get; }

    /// <summary>The user's name.</summary>
    public override string ToString() => Name;
}
