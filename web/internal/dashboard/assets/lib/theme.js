import { shared } from "./html.js";

const key = "holdfast theme"; // the origin may belong to another program
const prefersDark = matchMedia("(prefers-color-scheme: dark)");
const systemTheme = () => (prefersDark.matches ? "dark" : "light");

export const theme = shared();

function apply() {
  theme.set(localStorage.getItem(key) ?? systemTheme());
  document.documentElement.style.colorScheme = theme.get();
}

/** Switches the theme. After switching back, it follows the system again. */
export function toggleTheme() {
  const next = theme.get() === "dark" ? "light" : "dark";
  if (next === systemTheme()) localStorage.removeItem(key);
  else localStorage.setItem(key, next);
  apply();
}

prefersDark.addEventListener("change", apply);
apply();
