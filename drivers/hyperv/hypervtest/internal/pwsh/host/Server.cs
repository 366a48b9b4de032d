using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Management.Automation;
using System.Management.Automation.Runspaces;
using System.Net.Sockets;
using System.Reflection;
using System.Threading;

namespace Hcp;

// Server accepts one connection for each command, and builds the session state in which it runs.
public static class Server
{
    const BindingFlags Internal = BindingFlags.NonPublic | BindingFlags.Instance | BindingFlags.Static;
    const string Utility = "Microsoft.PowerShell.Utility";

    internal static readonly ConcurrentDictionary<long, Session> Running = new();
    static readonly ConcurrentDictionary<string, Lazy<InitialSessionState>> states = new();
    static readonly ConcurrentDictionary<string, Dictionary<string, string>> modulesByCmdlet = new();
    // With a type table for each runspace, PowerShell would compile most member accesses again in every session.
    static readonly TypeTable types = TypeTable.LoadDefaultTypeFiles();
    static string assemblies;

    public static void Serve(string built, string path)
    {
        assemblies = built;
        // A type accelerator takes precedence over the real type, whose state all sessions would share.
        var accelerators = (Dictionary<string, Type>)typeof(PSObject).Assembly
            .GetType("System.Management.Automation.TypeAccelerators").GetField("builtinTypeAccelerators", Internal).GetValue(null);
        accelerators["Console"] = accelerators["System.Console"] = typeof(SessionConsole);
        accelerators["Threading.Mutex"] = accelerators["System.Threading.Mutex"] = typeof(SessionMutex);
        Environment.SetEnvironmentVariable("PATH", null); // Scripts must not find this machine's programs.

        var listener = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        listener.Bind(new UnixDomainSocketEndPoint(path));
        listener.Listen(1024);
        Background(() =>
        {
            while (true)
            {
                var connection = listener.Accept();
                Background(() => Session.Serve(connection));
            }
        });
        try
        {
            Console.Out.WriteLine("ready");
            using var control = new StreamReader(Console.OpenStandardInput());
            while (control.ReadLine() is string id)
                if (Running.TryGetValue(long.Parse(id), out var session)) Background(() => Stop(session));
        }
        catch (Exception e)
        {
            Console.Error.WriteLine(e);
            Environment.Exit(1);
        }
        try { Directory.Delete(Path.GetDirectoryName(path), true); }
        finally { Environment.Exit(0); }
    }

    // A script that cannot be stopped does no harm, because Go has already closed its connection.
    static void Stop(Session session)
    {
        try { session.Stop(); }
        catch (Exception e) { Console.Error.WriteLine(e); }
    }

    // Scripts run on these threads, so they get the stack size of PowerShell's own pipeline thread.
    static void Background(ThreadStart work) => new Thread(work, 10 << 20) { IsBackground = true }.Start();

    internal static InitialSessionState State(string version, string[] missing) =>
        states.GetOrAdd(version + " " + string.Join(' ', missing), _ => new(() => NewState(version, missing))).Value;

    // ModuleOf returns the module of a generated cmdlet, or null.
    internal static string ModuleOf(string version, string command) =>
        modulesByCmdlet.GetOrAdd(version, _ => Generated(version).ToDictionary(Name, t => t.GetCustomAttribute<ModuleAttribute>().Name,
            StringComparer.OrdinalIgnoreCase)).GetValueOrDefault(command.Split('\\')[^1]);

    static Type[] Generated(string version) => Assembly.LoadFrom($"{assemblies}/{version}.dll").GetExportedTypes();

    static string Name(Type type) => type.GetCustomAttribute<CmdletAttribute>() is { } c ? c.VerbName + "-" + c.NounName : null;

    // NewState registers the cmdlets directly, which is much faster than importing modules into each runspace.
    // The real Management module is left out, so that no cmdlet touches this machine's files.
    static InitialSessionState NewState(string version, string[] missing)
    {
        var state = InitialSessionState.CreateDefault2();
        state.ThreadOptions = PSThreadOptions.UseCurrentThread;
        state.Formats.Clear();
        state.Types.Clear();
        state.Types.Add(new SessionStateTypeEntry(types));
        state.Variables.Add(new SessionStateVariableEntry("PSModuleAutoLoadingPreference", "ModuleQualified", ""));
        state.Providers.Remove("Environment", null);
        state.Providers.Add(new SessionStateProviderEntry("Environment", typeof(SessionEnvironment), null));

        var cmdlets = new Dictionary<string, Type>();
        foreach (var type in Assembly.Load("Microsoft.PowerShell.Commands.Utility").GetExportedTypes()
            .Concat(typeof(Server).Assembly.GetExportedTypes()).Concat(Generated(version)))
            if (Name(type) is string name) cmdlets[name] = type;
        var modules = new Dictionary<string, PSModuleInfo>();
        foreach (var (name, type) in cmdlets)
        {
            var moduleName = type.GetCustomAttribute<ModuleAttribute>()?.Name ?? Utility;
            if (missing.Contains(moduleName, StringComparer.OrdinalIgnoreCase)) continue;
            if (!modules.TryGetValue(moduleName, out var module))
                modules[moduleName] = module = (PSModuleInfo)Activator.CreateInstance(typeof(PSModuleInfo), Internal & ~BindingFlags.Static, null,
                    [moduleName, null, null, null], null); // name, path, context, session state
            var entry = new SessionStateCmdletEntry(name, type, null);
            typeof(InitialSessionStateEntry).GetMethod("SetModule", Internal).Invoke(entry, [module]);
            if (state.Commands[name].Count > 0) state.Commands.Remove(name, null);
            state.Commands.Add(entry);
        }
        return state;
    }
}
