/*
 * Shortens names to fit into a drawing. SVG neither wraps nor cuts text, and names such as `w-3.prod.internal` or those
 * of pods differ in only a few characters. So a label keeps what lies nearest to the places where its name first
 * differs from the others.
 */

/** @param font - weight and size, as the style sheet has them @returns a label for each name */
export function labelsOf(names: readonly string[], widthPx: number, font: string): string[] {
  const pen = document.createElement('canvas').getContext('2d') as CanvasRenderingContext2D;
  pen.font = `${font} system-ui, sans-serif`;
  const fits = (label: string): boolean => pen.measureText(label).width <= widthPx;
  const segmenter = new Intl.Segmenter();
  const spelt = names.map((name) => Array.from(segmenter.segment(name), ({ segment }) => segment));
  return spelt.map((signs) => {
    if (fits(signs.join(''))) return signs.join('');
    const forks = spelt
      .map((other) => signs.findIndex((sign, at) => sign !== other[at]))
      .filter((at) => at >= 0);
    const distances = signs.map((_, at) =>
      forks.length === 0 ? at : Math.min(...forks.map((fork) => Math.abs(at - fork))),
    );
    const nearest = [...signs.keys()].sort(
      (a, b) => (distances[a] ?? 0) - (distances[b] ?? 0) || b - a,
    );
    const kept = new Set<number>();
    let label = '…';
    for (const at of nearest) {
      const longer = excerptOf(signs, kept.add(at));
      if (!fits(longer)) break;
      label = longer;
    }
    return label;
  });
}

function excerptOf(signs: readonly string[], kept: ReadonlySet<number>): string {
  return signs
    .map((sign, at) => (kept.has(at) ? sign : at === 0 || kept.has(at - 1) ? '…' : ''))
    .join('');
}
