using Dynamo.Build;

const string Usage = """
    Usage:
      ./build.sh test [--quick | --long | --part PART | --all | --native] [--filter EXPRESSION [--repeat TIMES]]
          Builds and runs the tests of every feature, except for those in tests/long-tests.txt.
          --all adds the analyzers and the long tests: packaging, upgrades, planted bugs and large batches of seeds.
          --long runs only what --all adds, without the searches for seeds.
          --part runs some of those: one of the equal parts 1 to 6, or "always", which every change must pass.
          --quick leaves out slow tests too, such as those that start node processes or a browser.
          --native compiles the native node and runs the tests of node processes on it. It needs Linux and gcc.
          EXPRESSION is dotnet test's own, such as FullyQualifiedName~Ring. By default it also selects long tests.
          --repeat runs the selected tests that many more times beside a busy thread per core, until one fails.
          The console's tests are skipped if Chromium is not found (set CHROMIUM if it is not on the PATH).
          The last line is "N passed, N failed, N skipped"; the exit code is 0 when nothing failed.
      ./build.sh explore [--minutes 10] [--seed N] [--profile consistent,transactions,...]
          Builds, simulates random seeds of every profile, and prints the command that reproduces each failure.
      ./build.sh models
          Checks the protocol models in tests/models, and that each planted bug fails them. It needs Spin, GCC and Bash.
      ./build.sh up [--nodes 3] [--http 8098] [--dynamodb 8000] [--data ./data] [--embedded] [...]
          Builds, starts a cluster on this machine and prints a line that begins "ready:" once it can be used.
          Node i serves HTTP on port http + i - 1. Ctrl-C or SIGTERM stops all of it.
          Every option is the dynamo tool's own: ./build.sh up --help lists them all.
      ./build.sh install [--tool-path DIRECTORY]
          Builds the dynamo command, and installs it as a global .NET tool or in DIRECTORY.
          It replaces any other version.
      ./build.sh chaos [--minutes 10] [--seed N] [--faults kill,partition,...] [--set-test] [...]
          Builds, starts five node processes in network namespaces of their own, breaks them under load, and checks that
          nothing acknowledged is lost. ./build.sh chaos --help lists the faults.
      ./build.sh bench [--quick] [--only availability,peers,...] [--rounds 5] [...]
          Builds, benchmarks Dynamo and its baselines on this machine, and prints medians and ratios.
          ./build.sh bench --help lists what can be measured.
      ./build.sh platforms [aspire] [windows] [kubernetes]
          Builds, installs what the given checks need (by default all three), and runs them: the Aspire sample from
          the packed package, the Windows build under Wine, and the Helm chart. It needs Linux on x64, and root.
      ./build.sh tarball [--to ./artifacts] [--runtime linux-x64]
          Builds, and writes dynamo-VERSION.tar.gz there: node, command, configuration files, systemd unit and docs. A machine that
          runs it needs the ASP.NET Core runtime 10 and no SDK. See INSTALL.md in the archive.
          With --runtime, it writes dynamo-VERSION-RUNTIME.tar.gz, which is precompiled and needs no .NET.
          On Linux with gcc or clang, the archive for this machine's runtime has the native node.
      ./build.sh release [linux-x64 ...]
          Writes the packages, the archives for the given runtimes (by default four), the Helm chart, a bill of
          materials and SHA256SUMS to artifacts/release, and tries each file that can run here. It needs Helm and curl.
          On Linux, the native node must pass test --native.
      ./build.sh notices DIRECTORY
          Adds the licence and the third-party notices to published programs. The image's build uses it.
      ./build.sh docs
          Builds the manual and the API reference as a site with search, in artifacts/docs/site. Broken links fail it.

    On Windows, run .\build.cmd with the same arguments.
    """;

var verb = args.FirstOrDefault();
switch (verb)
{
    case null or "--help" or "-h" or "-?" or "help":
        Console.WriteLine(Usage);
        return 0;
    case "test":
        return TestVerb.Run(args[1..]);
    case "explore":
        return ProgramLauncher.Start("tests/Dynamo.Simulation.Tests/Dynamo.Simulation.Tests.csproj", args);
    case "models" when args.Length > 1 || OperatingSystem.IsWindows():
        Console.Error.WriteLine("The models command takes no arguments, and does not run on Windows.");
        return 2;
    case "models":
        return ForegroundProcess.Run([], Repository.At("tests/models/check"));
    case "up":
        return UpVerb.Run(args[1..]);
    case "install":
        return InstallVerb.Run(args[1..]);
    case "chaos":
        return ChaosVerb.Run(args[1..]);
    case "bench":
        return BenchVerb.Run(args[1..]);
    case "platforms":
        return PlatformsVerb.Run(args[1..]);
    case "tarball":
        return TarballVerb.Run(args[1..]);
    case "release":
        return ReleaseVerb.Run(args[1..]);
    case "notices" when args.Length != 2:
        Console.Error.WriteLine("The notices command takes the directory of published programs.");
        return 2;
    case "notices":
        return Steps.Run(() => Notices.AddTo(args[1]));
    case "docs" when args.Length > 1:
        Console.Error.WriteLine("The docs command takes no arguments.");
        return 2;
    case "docs":
        return DocsVerb.Run();
    default:
        Console.Error.WriteLine($"Unknown command '{verb}'.");
        Console.Error.WriteLine(Usage);
        return 2;
}
