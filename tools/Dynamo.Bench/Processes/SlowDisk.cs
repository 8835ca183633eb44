using System.Buffers.Binary;

namespace Dynamo.Bench.Processes;

/// <summary>A preloaded library that delays every read of a store's files, as a disk without a cache would.</summary>
internal sealed class SlowDisk
{
    private const string Compiler = "cc";

    // The delay is in a mapped file, so that it can change while the nodes run.
    private const string Source = """
        #define _GNU_SOURCE
        #include <dlfcn.h>
        #include <fcntl.h>
        #include <stdio.h>
        #include <stdlib.h>
        #include <string.h>
        #include <sys/mman.h>
        #include <unistd.h>

        static volatile int *delay;
        static ssize_t (*next)(int, void *, size_t, off64_t);

        __attribute__((constructor)) static void start(void) {
            delay = mmap(0, sizeof(int), PROT_READ, MAP_SHARED, open(getenv("SLOW_DISK"), O_RDONLY), 0);
            next = dlsym(RTLD_NEXT, "pread64");
        }

        static int is_store(int file) {
            char link[32], path[4096];
            sprintf(link, "/proc/self/fd/%d", file);
            ssize_t length = readlink(link, path, sizeof path);
            return length > 0 && memmem(path, length, "/store.db", 9);
        }

        ssize_t pread64(int file, void *to, size_t count, off64_t offset) {
            if (*delay && is_store(file)) usleep(*delay);
            return next(file, to, count, offset);
        }

        ssize_t pread(int file, void *to, size_t count, off_t offset) { return pread64(file, to, count, offset); }
        """;

    private readonly string _path;

    private SlowDisk(string path) => _path = path;

    /// <summary>The command that runs the program which follows it on this disk.</summary>
    public IReadOnlyList<string> Launcher => ["env", $"LD_PRELOAD={_path}.so", $"SLOW_DISK={_path}"];

    public static string? SkipReason() => OperatingSystem.IsLinux() && ChildProcess.IsOnPath(Compiler)
        ? null
        : $"A slow disk requires Linux and a C compiler ({Compiler}).";

    /// <summary>Compiles the library. It starts without a delay.</summary>
    public static async Task<SlowDisk> Create(BenchEnvironment env, CancellationToken cancel)
    {
        var path = Path.GetFullPath(Path.Combine(env.Logs, "slow-disk"));
        if (path.AsSpan().ContainsAny(' ', ':'))
            throw new BenchException($"LD_PRELOAD cannot name {path}. Choose a --data path without spaces or colons.");
        await File.WriteAllTextAsync($"{path}.c", Source, cancel);
        await using var compiler = ChildProcess.Start(
            Compiler, env, [Compiler, "-O2", "-shared", "-fPIC", "-o", $"{path}.so", $"{path}.c", "-ldl"], true);
        if (await compiler.Exited.WaitAsync(cancel) != 0) throw compiler.Lost();
        var disk = new SlowDisk(path);
        disk.SetReadDelay(TimeSpan.Zero);
        return disk;
    }

    public void SetReadDelay(TimeSpan delay)
    {
        Span<byte> bytes = stackalloc byte[sizeof(int)];
        BinaryPrimitives.WriteInt32LittleEndian(bytes, (int)delay.TotalMicroseconds);
        using var file = File.OpenWrite(_path);
        file.Write(bytes);
    }
}
