using System.Reflection;

namespace HarmonyDB.Server.Services;

/// <summary>Calls the package BCrypt.Net-Next, in whichever version the application has. Thread-safe.</summary>
/// <remarks>
/// Its assembly has one name in 4.0.3 and another in 4.2.0, so a compiled reference would load only one of them.
/// </remarks>
internal static class Bcrypt
{
    private static readonly Type Library = Type.GetType("BCrypt.Net.BCrypt, BCrypt-Net-Next")
        ?? Type.GetType("BCrypt.Net.BCrypt, BCrypt.Net-Next", throwOnError: true)!;

    private static readonly Type HashType = Library.Assembly.GetType("BCrypt.Net.HashType", throwOnError: true)!;

    private static readonly MethodInfo HashMethod = Find("HashPassword", typeof(string), typeof(int), typeof(bool));

    private static readonly MethodInfo VerifyMethod =
        Find("Verify", typeof(string), typeof(string), typeof(bool), HashType);

    /// <summary>Hashes a password with a new salt and a work factor.</summary>
    public static string HashPassword(string password, int cost) => Call<string>(HashMethod, password, cost, false);

    /// <summary>Whether a password has a hash.</summary>
    public static bool Verify(string password, string hash) =>
        Call<bool>(VerifyMethod, password, hash, false, Type.Missing);

    private static MethodInfo Find(string name, params Type[] parameters) =>
        Library.GetMethod(name, parameters) ?? throw new MissingMethodException(Library.AssemblyQualifiedName, name);

    private static T Call<T>(MethodInfo method, params object[] arguments) =>
        (T)method.Invoke(null, BindingFlags.DoNotWrapExceptions, binder: null, arguments, culture: null)!;
}
