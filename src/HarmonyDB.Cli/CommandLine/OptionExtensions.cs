using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using System.Numerics;

namespace HarmonyDB.Cli.CommandLine;

/// <summary>Short forms for describing options and arguments.</summary>
internal static class OptionExtensions
{
    /// <summary>Rejects some texts while the command line is parsed. Defaults are not checked.</summary>
    public static void Refuse<T>(this Option<T> option, Func<T?, bool> isWrong, string problem)
        where T : class? => option.Validators.Add(result =>
    {
        if (isWrong(result.GetValueOrDefault<T>()))
        {
            result.AddError(problem);
        }
    });

    /// <summary>
    /// Accepts only valid whole numbers. The expectation is the error message for any other input. Defaults are not
    /// checked.
    /// </summary>
    public static void Expect<T>(this Option<T> option, Func<T, bool> isRight, string expectation)
        where T : IBinaryInteger<T> => option.CustomParser = result => Parse(result, isRight, expectation);

    /// <inheritdoc cref="Expect{T}(Option{T}, Func{T, bool}, string)"/>
    public static void Expect<T>(this Argument<T> argument, Func<T, bool> isRight, string expectation)
        where T : IBinaryInteger<T> => argument.CustomParser = result => Parse(result, isRight, expectation);

    private static T? Parse<T>(ArgumentResult result, Func<T, bool> isRight, string expectation)
        where T : IBinaryInteger<T>
    {
        if (T.TryParse(
                result.Tokens[0].Value, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            && isRight(number))
        {
            return number;
        }

        result.AddError(expectation);
        return default;
    }
}
