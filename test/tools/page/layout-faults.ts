/**
 * An expression for the browser. It gives a line for each text that is cut off, is squeezed, or touches another. Only
 * the map may scroll sideways.
 */
export const LAYOUT_FAULTS = `(() => {
  const faults = new Set();
  const lines = [];
  const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  for (let node; (node = walker.nextNode()); ) {
    const parent = node.parentElement;
    if (node.data.trim() === '' || !parent.checkVisibility() || parent.closest('title')) continue;
    const name = (parent.closest('section')?.id ?? 'header') + ': ' + node.data.slice(0, 30);
    const range = document.createRange();
    range.setStart(node, node.data.search(/\\S/));
    range.setEnd(node, node.data.trimEnd().length);
    const badge = parent.closest('.badge');
    const rects = [...(badge ?? range).getClientRects()].filter(({ width }) => width > 0);
    // A space at the end of a line may hang over.
    const slack = rects.length > 1 ? 8 : 1;
    const frames = parent.closest('.map')
      ? [parent.parentNode.querySelector('rect')]
      : ['td, th, li, button, figure, svg', '.rows', 'section', 'html'].map((it) => parent.closest(it));
    for (const frame of frames.filter(Boolean).map((it) => it.getBoundingClientRect()))
      if (rects.some(({ left, right }) => left < frame.left - 1 || right > frame.right + slack))
        faults.add('cut off, ' + name);
    const rows = new Set(rects.map(({ top }) => Math.round(top))).size;
    const room = parent.closest('.text, .remark, td, li, p, h1, h2, button, div, section').getBoundingClientRect();
    if (rows > 1 && (room.width < 150 || badge)) faults.add('squeezed, ' + name);
    const part = parent.closest('.scroll, .browser > ul, .map') ?? document.body;
    const phrase = badge ?? parent.closest('.text, text, td, th, li, p, h2, button, a') ?? parent;
    for (const rect of rects) lines.push({ name, part, phrase, rect });
  }
  lines.sort((a, b) => a.rect.top - b.rect.top);
  for (const [at, a] of lines.entries())
    for (let next = at + 1; lines[next]?.rect.top < a.rect.bottom; next += 1) {
      const b = lines[next];
      if (a.part !== b.part || a.phrase === b.phrase) continue;
      const across = Math.min(a.rect.right, b.rect.right) - Math.max(a.rect.left, b.rect.left);
      const down = Math.min(a.rect.bottom, b.rect.bottom) - Math.max(a.rect.top, b.rect.top);
      if (across > -2 && down > 3) faults.add('touches, ' + a.name + ' | ' + b.name);
    }
  return [...faults].join('\\n');
})()`;
