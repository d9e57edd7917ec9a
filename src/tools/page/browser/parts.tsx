import type { ComponentChildren, JSX } from 'preact';
import { Fragment } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';

import { duration } from '../../../runtime/text.ts';

export type Tone = 'good' | 'warn' | 'bad' | 'plain';

/** A titled card. Its title is the target of a link in the header. */
export function Section(props: {
  id: string;
  title: string;
  aside?: ComponentChildren;
  children: ComponentChildren;
}): JSX.Element {
  return (
    <section id={props.id} aria-labelledby={`${props.id}-title`}>
      <div class="head">
        <h2 id={`${props.id}-title`}>{props.title}</h2>
        {props.aside}
      </div>
      {props.children}
    </section>
  );
}

export function Badge({
  tone,
  children,
}: {
  tone: Tone;
  children: ComponentChildren;
}): JSX.Element {
  return <span class={`badge ${tone}`}>{children}</span>;
}

/** Users' text. Spaces at its ends and runs of spaces are marked, because they would be overlooked. */
export function Verbatim({ text }: { text: string }): JSX.Element {
  const parts = text.split(/(^\s+|\s{2,}|\s$)/);
  return (
    <span class="text">
      {parts.map((part, at) =>
        at % 2 === 0 ? isolated(part) : <span class="spaces">{part}</span>,
      )}
    </span>
  );
}

/** Keeps words that run from right to left from changing places with the figures and signs beside them. */
export function isolated(text: string): ComponentChildren {
  return text.split(RIGHT_TO_LEFT).map((part, at) => (at % 2 === 0 ? part : <bdi>{part}</bdi>));
}

const WORD = String.raw`[\p{sc=Arab}\p{sc=Hebr}\p{sc=Syrc}\p{sc=Thaa}][\p{L}\p{M}\p{N}_-]*`;
const RIGHT_TO_LEFT = new RegExp(`(${WORD}(?: ${WORD})*)`, 'u');

const kept = new Map<string, unknown>();

/** As `useState()`, but the operator's choice outlasts its section, which goes while the key is refused. */
export function useKept<T>(name: string, initial: T): [T, (value: T) => void] {
  const [value, setValue] = useState(kept.has(name) ? (kept.get(name) as T) : initial);
  kept.set(name, value);
  return [value, setValue];
}

export interface Column<Row> {
  readonly title: string;
  /** Null if there is nothing to show. */
  readonly cell: (row: Row) => ComponentChildren;
  /** Only a `wide` cell gives way to other columns. Text in the others wraps only if it is very long. */
  readonly kind?: 'name' | 'number' | 'code' | 'wide';
}

/** A table whose rows become cards where its columns have no room. */
export function Rows<Row>(props: {
  columns: readonly Column<Row>[];
  rows: readonly Row[];
  ifNone?: string;
  /** Lets a row keep the focus when the order changes. */
  keyOf?: (row: Row) => string;
  /** What a row has unfolded, if anything. */
  below?: (row: Row) => JSX.Element | null;
}): JSX.Element {
  const { columns, rows } = props;
  const frame = useRef<HTMLDivElement>(null);
  // It is measured only as a table, so it stays in cards until the frame has grown.
  const [neededPx, setNeededPx] = useState(0);
  const [roomPx, setRoomPx] = useState(Infinity);
  const measure = (): void => {
    const { clientWidth = Infinity, scrollWidth = 0 } = frame.current ?? {};
    setRoomPx(clientWidth);
    if (scrollWidth > clientWidth) setNeededPx(scrollWidth);
  };
  useLayoutEffect(measure);
  useLayoutEffect(() => {
    addEventListener('resize', measure);
    return () => removeEventListener('resize', measure);
  }, []);
  if (rows.length === 0) return <p class="none">{props.ifNone}</p>;
  const below = (content?: JSX.Element | null): ComponentChildren =>
    content && (
      <tr class="below">
        <td colSpan={columns.length}>{content}</td>
      </tr>
    );
  return (
    <div class={roomPx < neededPx ? 'rows cards' : 'rows'} ref={frame}>
      <table>
        <thead>
          <tr>
            {columns.map(({ title, kind }) => (
              <th scope="col" class={kind}>
                {title}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <Fragment key={props.keyOf?.(row)}>
              <tr>
                {columns.map(({ title, kind = '', cell }) => {
                  const content = cell(row) ?? null;
                  return (
                    <td class={content === null ? `${kind} empty` : kind} data-title={title}>
                      {typeof content === 'string' ? <Verbatim text={content} /> : (content ?? '–')}
                    </td>
                  );
                })}
              </tr>
              {below(props.below?.(row))}
            </Fragment>
          ))}
        </tbody>
      </table>
    </div>
  );
}

export function Search(props: {
  label: string;
  value: string;
  onChange: (value: string) => void;
}): JSX.Element {
  return (
    <input
      type="search"
      aria-label={props.label}
      placeholder={props.label}
      value={props.value}
      onInput={(event) => props.onChange(event.currentTarget.value)}
    />
  );
}

/** Buttons for the previous and the next page. They keep the focus when there is none. */
export function Pager(props: {
  text: string;
  back: (() => void) | null;
  next: (() => void) | null;
}): JSX.Element | null {
  const { back, next } = props;
  const pager = useRef<HTMLDivElement>(null);
  const hasFocus = pager.current?.contains(document.activeElement) === true;
  // A page of another length moves the buttons.
  useLayoutEffect(() => {
    if (hasFocus) pager.current?.scrollIntoView({ block: 'nearest' });
  }, [props.text]);
  if (back === null && next === null && !hasFocus) return null;
  return (
    <div class="pager" ref={pager}>
      <span>{props.text}</span>
      <button type="button" aria-disabled={back === null} onClick={() => back?.()}>
        Previous
      </button>
      <button type="button" aria-disabled={next === null} onClick={() => next?.()}>
        Next
      </button>
    </div>
  );
}

export function time(ms: number | null): string | null {
  return ms === null ? null : duration(ms);
}

export function count(value: number): string {
  return Math.round(value).toLocaleString('en');
}
