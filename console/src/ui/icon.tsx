// Icons, as lines on a grid of 16 by 16.

const PATHS = {
  alert: 'M8 2.2 14.4 13.3H1.6ZM8 6.5v3M8 11.4v.1',
  back: 'M10 3.5 5.5 8l4.5 4.5',
  check: 'm3.2 8.5 3.2 3.2 6.4-7',
  clock: 'M8 2a6 6 0 1 0 0 12A6 6 0 0 0 8 2ZM8 4.8V8l2.2 1.4',
  copy: 'M6 6h7.5v7.5H6ZM3.5 10h-1V2.5H10v1',
  cross: 'm4 4 8 8M12 4l-8 8',
  download: 'M8 2.5v8M4.8 7.5 8 10.7l3.2-3.2M3 13.5h10',
  edit: 'M10.8 2.8l2.4 2.4-7.7 7.7-3 .6.6-3ZM9.3 4.3l2.4 2.4',
  help: 'M8 2a6 6 0 1 0 0 12A6 6 0 0 0 8 2ZM6.3 6.5A1.7 1.7 0 1 1 8 8.2v.7M8 11v.1',
  inbox: 'M2 9h3.5l1 2h3l1-2H14M2 9l1.8-5.5h8.4L14 9v4H2Z',
  link: 'M6.5 9.5l3-3M7.2 4.4l1.1-1.1a3.1 3.1 0 0 1 4.4 4.4l-1.1 1.1M8.8 11.6l-1.1 1.1a3.1 3.1 0 0 1-4.4-4.4l1.1-1.1',
  minus: 'M4 8h8',
  next: 'M6 3.5 10.5 8 6 12.5',
  pause: 'M5.7 3.5v9M10.3 3.5v9',
  play: 'M5 3l8 5-8 5Z',
  plus: 'M8 3.5v9M3.5 8h9',
  repeat: 'M11 2l2.3 2.3L11 6.6M13.3 4.3H5.5a3 3 0 0 0-3 3M5 14l-2.3-2.3L5 9.4M2.7 11.7h7.8a3 3 0 0 0 3-3',
  replay: 'M2.5 2.8v3.4h3.4M2.8 6.2A5.5 5.5 0 1 1 2.7 9.5',
  search: 'M7 2.5a4.5 4.5 0 1 0 0 9 4.5 4.5 0 0 0 0-9ZM10.4 10.4l3.4 3.4',
  send: 'M14 2 7 9M14 2 9.7 14 7 9 2 6.3Z',
  terminal: 'm3 4.5 3.5 3.5L3 11.5M8.5 12H13',
  trash: 'M2.7 4.3h10.6M6 4.3V2.5h4v1.8M4 4.3l.6 9.2h6.8l.6-9.2',
};
export type IconName = keyof typeof PATHS;

export const Icon = ({ name }: { readonly name: IconName }) => (
  <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
    <path d={PATHS[name]} />
  </svg>
);
