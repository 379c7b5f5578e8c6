using Microsoft.AspNetCore.Http;

namespace HarmonyDB.Server.WebConsole;

/// <summary>Serves the web console's files, which are embedded in this assembly, under <c>/console/</c>.</summary>
internal sealed class ConsoleFiles(BrowserPolicy policy)
{
    private const string Root = "/console";

    private const string ContentSecurityPolicy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; "
        + "form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'";

    /// <summary>Whether a request is for the console: one for its path, or a browser's for <c>/</c>.</summary>
    public static bool Serves(HttpRequest request) =>
        request.Path.StartsWithSegments(Root, StringComparison.Ordinal)
        || (request.Path == "/" && request.Headers.Accept.ToString().Contains("text/html", StringComparison.Ordinal));

    /// <summary>Responds to such a request.</summary>
    public async Task HandleAsync(HttpContext http)
    {
        IHeaderDictionary headers = http.Response.Headers;
        headers.ContentSecurityPolicy = ContentSecurityPolicy;
        headers.XContentTypeOptions = "nosniff";
        headers.CacheControl = "no-cache";
        headers["Referrer-Policy"] = "same-origin";

        string path = http.Request.Path.Value!;
        path = path switch
        {
            "/" => Root,
            Root + "/" => path + "index.html",
            _ => path,
        };
        await using Stream? file = typeof(ConsoleFiles).Assembly.GetManifestResourceStream(path[1..]);
        if (!policy.IsConsoleEnabled)
        {
            await RejectAsync(
                http, StatusCodes.Status404NotFound, "The console is off: harmony.server.console.enabled.");
        }
        else if (!policy.IsOwnHost(http.Request))
        {
            await RejectAsync(
                http,
                StatusCodes.Status403Forbidden,
                "This node does not know this host name. Use its IP address, or add the name to "
                + "harmony.server.console.hosts.");
        }
        else if (!HttpMethods.IsGet(http.Request.Method))
        {
            headers.Allow = HttpMethods.Get;
            await RejectAsync(http, StatusCodes.Status405MethodNotAllowed, "Only GET is allowed.");
        }
        else if (path == Root)
        {
            http.Response.Redirect("console/");
        }
        else if (file is null)
        {
            await RejectAsync(http, StatusCodes.Status404NotFound, "The console has no such file.");
        }
        else
        {
            headers.ContentType = ContentTypeOf(path);
            headers.ContentLength = file.Length;
            await file.CopyToAsync(http.Response.Body, http.RequestAborted);
        }
    }

    private static string ContentTypeOf(string path) => Path.GetExtension(path) switch
    {
        ".html" => "text/html; charset=utf-8",
        ".css" => "text/css; charset=utf-8",
        ".svg" => "image/svg+xml",
        _ => "text/javascript; charset=utf-8",
    };

    private static Task RejectAsync(HttpContext http, int status, string reason)
    {
        http.Response.StatusCode = status;
        http.Response.ContentType = "text/plain; charset=utf-8";
        return http.Response.WriteAsync(reason + "\n", http.RequestAborted);
    }
}
