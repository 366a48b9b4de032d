using System;
using System.Collections;
using System.Collections.Generic;
using System.Diagnostics;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Management.Automation;
using System.Management.Automation.Host;
using System.Management.Automation.Runspaces;
using System.Net.Sockets;
using System.Security;
using System.Text;
using System.Text.Json;

namespace Hcp;

// Session stands in for one powershell.exe process. Its script runs on the thread that serves the
// connection; run.go describes the frames.
sealed class Session : PSHost
{
    [ThreadStatic] internal static Session Current;

    record Request(long ID, string Version, string[] Missing, string Machine, Dictionary<string, string> Env, string Script, bool Constrained);

    readonly NetworkStream connection;
    readonly PowerShell shell = PowerShell.Create();
    Request request;
    int? exitCode;

    internal readonly Stream Stdin, Stdout, Stderr;
    internal readonly TextReader In;
    internal readonly TextWriter Out, Error;
    internal readonly Dictionary<string, string> Env = new(StringComparer.OrdinalIgnoreCase);
    // Files and mutexes are closed when the session ends, as they are when a process ends.
    internal readonly List<FileStream> Files = new();
    internal readonly List<SessionMutex> Mutexes = new();
    internal string Machine => request.Machine;

    Session(Socket socket)
    {
        connection = new NetworkStream(socket, true);
        (Stdin, Stdout, Stderr) = (new StandardStream(this, 'r'), new StandardStream(this, 'o'), new StandardStream(this, 'e'));
        // A Windows console uses a legacy code page, so text that is not ASCII does not survive it.
        In = new StreamReader(Stdin, Encoding.Latin1, false, 16 << 10);
        Out = new StreamWriter(Stdout, Encoding.Latin1, 16 << 10) { AutoFlush = true, NewLine = "\r\n" };
        Error = new StreamWriter(Stderr, Encoding.Latin1) { AutoFlush = true, NewLine = "\r\n" };
    }

    internal static void Serve(Socket socket)
    {
        var session = Current = new Session(socket);
        try
        {
            int code;
            try { code = session.Run(); }
            finally
            {
                session.Files.ForEach(file => file.Dispose());
                session.Mutexes.ToList().ForEach(mutex => mutex.Dispose());
            }
            session.Send('x', Encoding.ASCII.GetBytes(code.ToString(CultureInfo.InvariantCulture)));
        }
        catch (PipelineStoppedException) { }
        catch (Exception e)
        {
            try { session.Report("an exception in the engine: " + e); } catch (PipelineStoppedException) { }
        }
        finally
        {
            if (session.request != null) Server.Running.TryRemove(session.request.ID, out _);
            session.connection.Dispose();
        }
    }

    int Run()
    {
        request = JsonSerializer.Deserialize<Request>(Receive());
        foreach (var (name, value) in request.Env ?? []) Env[name] = value;
        using var runspace = RunspaceFactory.CreateRunspace(this, Server.State(request.Version, request.Missing ?? []));
        runspace.Open();
        if (request.Constrained) runspace.SessionStateProxy.LanguageMode = PSLanguageMode.ConstrainedLanguage;
        runspace.SessionStateProxy.InvokeCommand.CommandNotFoundAction = (_, e) => NotFound(e.CommandName);
        runspace.SessionStateProxy.InvokeCommand.PreCommandLookupAction = (_, e) => CheckQualified(e.CommandName);
        var versions = runspace.SessionStateProxy.PSVariable.Get("PSVersionTable");
        typeof(PSVariable).GetMethod("SetValueRaw", System.Reflection.BindingFlags.NonPublic | System.Reflection.BindingFlags.Instance)
            .Invoke(versions, [new Hashtable(StringComparer.OrdinalIgnoreCase) { ["PSVersion"] = Version, ["PSEdition"] = "Desktop" }, false]);

        var output = new PSDataCollection<PSObject>();
        output.DataAdded += (_, _) => { foreach (var item in output.ReadAll()) if (item != null) Out.WriteLine(item.ToString()); };
        shell.Streams.Error.DataAdded += (_, _) => { foreach (var record in shell.Streams.Error.ReadAll()) WriteError(record); };
        shell.Runspace = runspace;
        Server.Running[request.ID] = this;
        Send('e', []); // This fails if the command was cancelled before Stop could find it.
        try { shell.AddScript(request.Script).Invoke(null, output); }
        catch (RuntimeException e) when (e is not PipelineStoppedException)
        {
            WriteError(e.ErrorRecord);
            return 1;
        }
        return exitCode ?? (runspace.SessionStateProxy.GetVariable("?") is false ? 1 : 0);
    }

    // Stop waits for the script to end. BeginStop would do the work on threads of its own, where an
    // exception cannot be caught and ends the process.
    internal void Stop() => shell.Stop();

    internal bool Lacks(string module) => request.Missing?.Contains(module, StringComparer.OrdinalIgnoreCase) == true;

    // NotFound reports a command, unless its module is missing on purpose or Get-Command only asks about it.
    void NotFound(string command)
    {
        if (Lacks(Server.ModuleOf(request.Version, command))) return;
        if (command.StartsWith("get-", StringComparison.Ordinal)) return; // PowerShell retries with this prefix.
        if (new StackTrace().GetFrames().Any(f => f.GetMethod()?.DeclaringType?.Name == "GetCommandCommand")) return;
        Report(command);
    }

    // CheckQualified covers MODULE\CMDLET, for which PowerShell fails without calling CommandNotFoundAction.
    void CheckQualified(string command)
    {
        if (command.Split('\\') is [var module and not ("Microsoft.PowerShell.Core" or "Microsoft.PowerShell.Utility"), _] &&
            !module.Equals(Server.ModuleOf(request.Version, command), StringComparison.OrdinalIgnoreCase)) NotFound(command);
    }

    internal void Report(string unknown) => Send('u', Encoding.UTF8.GetBytes(unknown));

    // WriteError writes the CLIXML that powershell.exe writes when its stderr is redirected.
    void WriteError(ErrorRecord record)
    {
        var text = SecurityElement.Escape($"{record}\n    + FullyQualifiedErrorId : {record.FullyQualifiedErrorId}\n");
        Error.Write("#< CLIXML\r\n<Objs Version=\"1.1.0.1\" xmlns=\"http://schemas.microsoft.com/powershell/2004/04\">" +
            $"<S S=\"Error\">{text.Replace("\n", "_x000D__x000A_")}</S></Objs>");
    }

    // Send and Receive throw the one exception that a script cannot catch if Go has closed the connection.
    internal void Send(char kind, ReadOnlySpan<byte> payload)
    {
        try { connection.Write([(byte)kind, .. BitConverter.GetBytes(payload.Length), .. payload]); }
        catch (IOException) { throw new PipelineStoppedException(); }
    }

    internal byte[] Receive()
    {
        try
        {
            var header = new byte[5];
            connection.ReadExactly(header);
            var payload = new byte[BitConverter.ToInt32(header, 1)];
            connection.ReadExactly(payload);
            return payload;
        }
        catch (IOException) { throw new PipelineStoppedException(); }
    }

    public override void SetShouldExit(int code) => exitCode = code;
    public override string Name => "ConsoleHost";
    public override Version Version => new(5, 1, 17763, 1);
    public override Guid InstanceId { get; } = Guid.NewGuid();
    public override PSHostUserInterface UI => null;
    public override CultureInfo CurrentCulture => CultureInfo.CurrentCulture;
    public override CultureInfo CurrentUICulture => CultureInfo.CurrentUICulture;
    public override void EnterNestedPrompt() => throw new NotSupportedException();
    public override void ExitNestedPrompt() => throw new NotSupportedException();
    public override void NotifyBeginApplication() { }
    public override void NotifyEndApplication() { }
}
