/**
 * Keeps the focus on a control. When the focused one is removed, hidden or disabled, a browser drops the focus to the page's body, and a
 * person at the keyboard has to find their place again.
 */

/** Controls that may get the focus unasked: a stray Enter must do no harm there, and a phone must not raise its keyboard. */
const HARMLESS = 'a[href], button:not(:disabled, .main, .hot, .skip), [tabindex="0"]';

export function keepFocus(): void {
  /** The element that had the focus last, and then its ancestors of that time. */
  let path: readonly Element[] = [];
  addEventListener("focusin", (event) => {
    path = event.composedPath().filter((target) => target instanceof Element);
  });
  const restore = (): void => {
    const [last, ...ancestors] = path;
    if (last === undefined || isUsable(last)) {
      return;
    }
    const controls = ancestors.flatMap((one) => [...one.querySelectorAll<HTMLElement>(HARMLESS)]);
    controls.find(isUsable)?.focus({ preventScroll: true });
  };
  new MutationObserver(restore).observe(document.body, { subtree: true, childList: true, attributeFilter: ["disabled", "class", "open"] });
}

function isUsable(element: Element): boolean {
  return element.checkVisibility() && !element.matches(":disabled");
}
