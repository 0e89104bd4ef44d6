// Brings somebody who returns from an event back to its row. The browser cannot, because the list is loaded anew.

type Opened = {
  readonly list: string;
  readonly href: string;
  /** Its place in the list, and in the window. */
  readonly index: number;
  readonly top: number;
  readonly hadFocus: boolean;
};

let opened: Opened | null = null;

export const rowLinks = (): HTMLAnchorElement[] => [...document.querySelectorAll<HTMLAnchorElement>('.events a')];

export function rememberRow({ detail: clicks, currentTarget }: MouseEvent): void {
  const link = currentTarget as HTMLAnchorElement;
  const { top } = link.getBoundingClientRect();
  opened = { list: location.href, href: link.href, index: rowLinks().indexOf(link), top, hadFocus: clicks === 0 };
}

/** How many rows the present list needs to have that row again. */
export const rowsToReturn = (): number => (opened?.list === location.href ? opened.index + 1 : 0);

/** The keyboard gets the row again, unless something else has got the focus meanwhile. */
export function returnToRow(): void {
  const link = rowLinks().find(({ href }) => href === opened?.href);
  if (opened?.list !== location.href || link === undefined) return;
  scrollBy(0, link.getBoundingClientRect().top - opened.top);
  if (opened.hadFocus && document.activeElement?.matches('body, main')) link.focus();
  opened = null;
}
