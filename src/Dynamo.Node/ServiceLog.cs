using System.Globalization;
using System.Text;
using Dynamo.Platform;

namespace Dynamo.Node;

/// <summary>The output of a Windows service. The file is reopened for each line, so that it can be rotated.</summary>
internal sealed class ServiceLog : TextWriter
{
    private readonly StringBuilder _line = new();
    private readonly string _path;

    /// <exception cref="IOException">The file cannot be written.</exception>
    /// <exception cref="UnauthorizedAccessException">Permission is denied.</exception>
    public ServiceLog(string path)
        : base(CultureInfo.InvariantCulture)
    {
        _path = path;
        PrivateFiles.AppendAllText(path, "");
    }

    public override Encoding Encoding => Encoding.UTF8;

    public override void Write(char value)
    {
        _line.Append(value);
        if (value != '\n') return;
        try
        {
            PrivateFiles.AppendAllText(_path, _line.ToString());
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            // A full disk, or a program that locks the file, must not stop the node.
        }

        _line.Clear();
    }
}
