// Characters that turn the direction of text would let a sender show `gnp.exe` as `exe.png`. Every view names them instead.
import { options } from 'preact';

const DIRECTION_CONTROLS = /[\u202A-\u202E\u2066-\u2069]/g;

export const visible = (text: string): string =>
  text.replaceAll(DIRECTION_CONTROLS, (char) => `<U+${char.charCodeAt(0).toString(16).toUpperCase()}>`);

function withVisibleText(children: unknown): unknown {
  if (typeof children === 'string') return visible(children);
  return Array.isArray(children) ? children.map(withVisibleText) : children;
}

/** For all elements at once, so that no view can forget it. What is copied or downloaded stays as it came. */
export function showDirectionControls(): void {
  options.vnode = ({ props }) => {
    if (props.children !== undefined) props.children = withVisibleText(props.children) as string;
  };
}
