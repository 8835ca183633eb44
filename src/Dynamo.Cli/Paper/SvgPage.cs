using System.Diagnostics;
using System.Globalization;
using System.Text;
using Dynamo.Simulation;

namespace Dynamo.Cli.Paper;

/// <summary>An SVG builder with a white background. Later elements are drawn on top; units are pixels.</summary>
internal sealed class SvgPage
{
    /// <summary>Colours that remain distinguishable in print and for most colour-blind readers.</summary>
    private static readonly string[] Colours = ["#d1495b", "#e0a030", "#1f6f8b", "#6a4c93", "#3a7d44", "#b9c0c6"];

    private readonly StringBuilder _body = new();

    public SvgPage(int width, int height)
    {
        _body.Append(CultureInfo.InvariantCulture, $"""
            <svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" viewBox="0 0 {width} {height}" font-family="sans-serif">
            <rect width="{width}" height="{height}" fill="white"/>

            """);
    }

    /// <summary>Returns the palette colour at an index, wrapping around.</summary>
    public static string Colour(int number) => Colours[number % Colours.Length];

    public void Line(double x1, double y1, double x2, double y2, string colour, double width = 1) =>
        Add($"""<line x1="{Format(x1)}" y1="{Format(y1)}" x2="{Format(x2)}" y2="{Format(y2)}" stroke="{colour}" stroke-width="{width}"/>""");

    /// <summary>Draws a solid or dashed polyline.</summary>
    public void Path(IEnumerable<(double X, double Y)> points, string colour, bool isDashed)
    {
        var dashes = isDashed ? " stroke-dasharray=\"6 4\"" : "";
        Add($"""<polyline points="{FormatPoints(points)}" fill="none" stroke="{colour}" stroke-width="2"{dashes}/>""");
    }

    public void Area(IEnumerable<(double X, double Y)> points, string colour) =>
        Add($"""<polygon points="{FormatPoints(points)}" fill="{colour}" fill-opacity="0.3"/>""");

    public void Circle(double x, double y, string colour) =>
        Add($"""<circle cx="{Format(x)}" cy="{Format(y)}" r="4" fill="white" stroke="{colour}" stroke-width="2"/>""");

    public void Box(double x, double y, double width, double height, string fill, string stroke = "none", double round = 0) =>
        Add($"""<rect x="{Format(x)}" y="{Format(y)}" width="{Format(width)}" height="{Format(height)}" rx="{round}" fill="{fill}" stroke="{stroke}"/>""");

    /// <summary>Draws text on the baseline y, anchored at its "start", "middle" or "end".</summary>
    public void Text(double x, double y, string text, string anchor = "start", int size = 13, bool isVertical = false)
    {
        var rotation = isVertical ? $" transform=\"rotate(-90 {Format(x)} {Format(y)})\"" : "";
        var escaped = text.Replace("&", "&amp;").Replace("<", "&lt;").Replace(">", "&gt;");
        Add($"""<text x="{Format(x)}" y="{Format(y)}" text-anchor="{anchor}" font-size="{size}" fill="#222"{rotation}>{escaped}</text>""");
    }

    public override string ToString() => $"{_body}</svg>\n";

    private static string FormatPoints(IEnumerable<(double X, double Y)> points) =>
        string.Join(' ', points.Select(static p => $"{Format(p.X)},{Format(p.Y)}"));

    // A tenth of a pixel is precise enough, and makes the output identical on every machine.
    private static string Format(double length) => length.ToString("0.#", CultureInfo.InvariantCulture);

    private void Add(string element) => _body.Append(element).Append('\n');
}

/// <summary>Draws a <see cref="BarChart"/>: each bar with its value above it.</summary>
internal static class SvgBars
{
    private const int Width = 960, Height = 480, Left = 40, Top = 70, Right = 700, Bottom = 420, Gap = 24;

    public static string Draw(BarChart chart)
    {
        var page = new SvgPage(Width, Height);
        page.Text(Left, 28, $"{chart.Title}, {chart.Unit}", size: 16);
        var max = chart.Groups.Max(static group => group.Values.Max());
        var group = (double)(Right - Left) / chart.Groups.Length;
        var bar = (group - Gap) / chart.Names.Length;
        for (var g = 0; g < chart.Groups.Length; g++)
        {
            var (name, values) = chart.Groups[g];
            for (var b = 0; b < values.Length; b++)
            {
                var height = values[b] / max * (Bottom - Top);
                var x = Left + (g * group) + (Gap / 2.0) + (b * bar);
                page.Box(x, Bottom - height, bar - 3, height, SvgPage.Colour(b));
                page.Text(x + ((bar - 3) / 2), Bottom - height - 5, $"{values[b]:0.#}", "middle", 11);
            }

            page.Text(Left + ((g + 0.5) * group), Bottom + 20, name, "middle");
        }

        page.Line(Left, Bottom, Right, Bottom, "#222");
        for (var b = 0; b < chart.Names.Length; b++)
        {
            page.Box(Right + 20, Top + (b * 24), 14, 14, SvgPage.Colour(b));
            page.Text(Right + 42, Top + 12 + (b * 24), chart.Names[b], size: 12);
        }

        return page.ToString();
    }
}

/// <summary>Draws a <see cref="CurveChart"/>, with the legend on the right.</summary>
internal static class SvgCurves
{
    private const int Width = 960, Height = 480, Left = 70, Top = 50, Right = 650, Bottom = 420;

    public static string Draw(CurveChart chart)
    {
        var page = new SvgPage(Width, Height);
        page.Text(Left, 28, chart.Title, size: 16);
        Grid(page, chart);
        foreach (var series in chart.Series) Draw(page, chart, series);
        var y = Top + 10;
        foreach (var series in chart.Series)
        {
            DrawLegendMark(page, series, Right + 20, y);
            page.Text(Right + 56, y + 4, series.Name, size: 12);
            y += 22;
        }

        return page.ToString();
    }

    private static void Grid(SvgPage page, CurveChart chart)
    {
        foreach (var value in Ticks(chart.X))
        {
            page.Line(X(chart, value), Top, X(chart, value), Bottom, "#e6e6e6");
            page.Text(X(chart, value), Bottom + 18, Number(value), "middle", 12);
        }

        foreach (var value in Ticks(chart.Y))
        {
            page.Line(Left, Y(chart, value), Right, Y(chart, value), "#e6e6e6");
            page.Text(Left - 8, Y(chart, value) + 4, Number(value), "end", 12);
        }

        page.Line(Left, Bottom, Right, Bottom, "#222");
        page.Line(Left, Top, Left, Bottom, "#222");
        page.Text((Left + Right) / 2.0, Bottom + 42, chart.X.Label, "middle");
        page.Text(22, (Top + Bottom) / 2.0, chart.Y.Label, "middle", isVertical: true);
    }

    private static void Draw(SvgPage page, CurveChart chart, ChartSeries series)
    {
        var colour = SvgPage.Colour(series.Colour);
        List<(double X, double Y)> points = [.. series.Points.Select(p => (X(chart, p.X), Y(chart, p.Y)))];
        switch (series.Style)
        {
            case SeriesStyle.Rings:
                foreach (var (x, y) in points) page.Circle(x, y, colour);
                break;
            case SeriesStyle.Area:
                page.Area([(points[0].X, Bottom), .. points, (points[^1].X, Bottom)], colour);
                break;
            default:
                page.Path(points, colour, series.Style == SeriesStyle.Broken);
                break;
        }
    }

    private static void DrawLegendMark(SvgPage page, ChartSeries series, double x, double y)
    {
        var colour = SvgPage.Colour(series.Colour);
        if (series.Style == SeriesStyle.Rings) page.Circle(x + 14, y, colour);
        else if (series.Style == SeriesStyle.Area) page.Area([(x, y - 6), (x + 28, y - 6), (x + 28, y + 6), (x, y + 6)], colour);
        else page.Path([(x, y), (x + 28, y)], colour, series.Style == SeriesStyle.Broken);
    }

    private static double X(CurveChart chart, double value) => Left + (Normalize(chart.X, value) * (Right - Left));

    private static double Y(CurveChart chart, double value) => Bottom - (Normalize(chart.Y, value) * (Bottom - Top));

    // Maps a value to 0..1 along an axis, clamping values outside its range.
    private static double Normalize(ChartAxis axis, double value) => Math.Clamp(
        axis.IsLogarithmic
            ? Math.Log(value / axis.From) / Math.Log(axis.To / axis.From)
            : (value - axis.From) / (axis.To - axis.From), 0, 1);

    private static IEnumerable<double> Ticks(ChartAxis axis)
    {
        if (axis.IsLogarithmic)
        {
            for (var power = Math.Ceiling(Math.Log10(axis.From) - 1e-9); power <= Math.Log10(axis.To) + 1e-9; power++)
                yield return Math.Pow(10, power);
            yield break;
        }

        // Five to ten steps of 1, 2 or 5 times a power of ten.
        var rough = (axis.To - axis.From) / 10;
        var unit = Math.Pow(10, Math.Floor(Math.Log10(rough)));
        var step = unit * (rough / unit) switch { <= 1 => 1, <= 2 => 2, <= 5 => 5, _ => 10 };
        for (var i = Math.Ceiling((axis.From / step) - 1e-9); i * step <= axis.To + (step * 1e-9); i++)
            yield return (i * step) + 0.0; // So that -0 becomes 0.
    }

    private static string Number(double value) => value >= 1_000 ? $"{value:#,0}" : $"{value:0.###}";
}

/// <summary>Draws a <see cref="VersionChart"/>: a box for each version, with lines to its parents.</summary>
internal static class SvgVersions
{
    private const int Width = 820, Top = 60, BoxWidth = 230, BoxHeight = 52, RowHeight = 96;

    public static string Draw(VersionChart chart)
    {
        var page = new SvgPage(Width, Top + (RowHeight * (1 + chart.Versions.Max(static v => v.Row))));
        page.Text(30, 28, chart.Title, size: 16);
        var byName = chart.Versions.ToDictionary(static v => v.Name);
        foreach (var version in chart.Versions)
            foreach (var parent in version.Parents)
                page.Line(CenterOf(byName[parent]), TopOf(byName[parent]) + BoxHeight, CenterOf(version), TopOf(version), "#888", 1.5);
        foreach (var version in chart.Versions)
        {
            page.Box(CenterOf(version) - (BoxWidth / 2.0), TopOf(version), BoxWidth, BoxHeight, "#f4f7f9", SvgPage.Colour(2), 6);
            page.Text(CenterOf(version), TopOf(version) + 22, $"{version.Name} {version.Clock}", "middle", 14);
            page.Text(CenterOf(version), TopOf(version) + 41, version.Note, "middle", 12);
        }

        return page.ToString();
    }

    private static double CenterOf(ChartVersion version) => 150 + (version.Column * 260);

    private static double TopOf(ChartVersion version) => Top + (version.Row * RowHeight);
}

/// <summary>Writes an experiment's data as NAME.csv and its chart as NAME.svg.</summary>
internal static class PaperFiles
{
    /// <summary>Writes both files and returns their paths.</summary>
    /// <exception cref="CommandFailure">The directory cannot be written.</exception>
    public static (string Csv, string Svg) Write(PaperReport report, string folder)
    {
        var (csv, svg) = (Path.Combine(folder, $"{report.Name}.csv"), Path.Combine(folder, $"{report.Name}.svg"));
        try
        {
            Directory.CreateDirectory(folder);
            File.WriteAllText(csv, report.ToCsv(), new UTF8Encoding(false));
            File.WriteAllText(svg, Draw(report.Chart), new UTF8Encoding(false));
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            throw Failure($"{folder} cannot be written to: {fault.Message}");
        }

        return (csv, svg);
    }

    /// <summary>Renders a chart as SVG.</summary>
    public static string Draw(PaperChart chart) => chart switch
    {
        CurveChart curves => SvgCurves.Draw(curves),
        BarChart bars => SvgBars.Draw(bars),
        VersionChart versions => SvgVersions.Draw(versions),
        _ => throw new UnreachableException($"There is no renderer for {chart.GetType().Name}."),
    };
}
