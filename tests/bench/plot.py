"""Draws latency against throughput as SVG. Both axes are logarithmic."""

from math import log10

COLORS = ("#0969da", "#bc4c00")


def x_of(ops_s):
    return round(70 + (log10(ops_s) - 2) * 160)


def y_of(us):
    return round(370 - (log10(us) - 2) * 100)


def text(x, y, words, anchor="middle", color="#333"):
    return f'<text x="{x}" y="{y}" text-anchor="{anchor}" fill="{color}">{words}</text>'


def svg(curves):
    """`curves` is {system: {clients: result}}. A result has ops_s, p50_us and p99_us."""
    parts = ['<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 760 430" font-family="sans-serif" font-size="13">',
             '<rect width="760" height="430" fill="white"/>',
             text(390, 24, "Time for a put of 16 bytes: median (line) and 99th percentile (dashes), by number of clients"),
             text(390, 415, "puts per second")]
    for rate in (10 ** n for n in range(2, 7)):
        parts += [f'<path d="M{x_of(rate)} 50V370" stroke="#ddd"/>', text(x_of(rate), 390, f"{rate:,}")]
    for us in (10 ** n for n in range(2, 6)):
        parts += [f'<path d="M70 {y_of(us)}H710" stroke="#ddd"/>', text(62, y_of(us) + 4, f"{us / 1000:g} ms", "end")]
    for i, (system, curve) in enumerate(curves.items()):
        for field, dashes in (("p50_us", "none"), ("p99_us", "4")):
            points = " ".join(f"{x_of(r['ops_s'])},{y_of(r[field])}" for r in curve.values())
            parts.append(f'<polyline points="{points}" fill="none" stroke="{COLORS[i]}" stroke-width="2" stroke-dasharray="{dashes}"/>')
        parts += [text(x_of(r["ops_s"]) + 6, y_of(r["p50_us"]) + 14, clients, "start", COLORS[i]) for clients, r in curve.items()]
        parts.append(text(84, 92 + 18 * i, system, "start", COLORS[i]))
    return "\n".join(parts) + "\n</svg>\n"
