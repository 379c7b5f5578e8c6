using System.Reflection;

namespace HarmonyDB.Hosting;

/// <summary>An extension's type that also runs an action after the application's last call on the builder.</summary>
/// <remarks>
/// Akka.Hosting has no such hook. But it reads the names of the extensions just before it takes the configuration.
/// </remarks>
internal sealed class LastBuilderStep(Type extension, Action action) : TypeDelegator(extension)
{
    public override string? AssemblyQualifiedName
    {
        get
        {
            action();
            return base.AssemblyQualifiedName;
        }
    }
}
