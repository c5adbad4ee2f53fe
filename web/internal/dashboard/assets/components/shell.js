import { capitalize, compact } from "../lib/format.js";
import { html, useLayoutEffect } from "../lib/html.js";
import { autoRefresh } from "../lib/resource.js";
import { link, navigate } from "../lib/router.js";
import { logOut, session } from "../lib/session.js";
import { inScope, sum } from "../lib/status.js";
import { toggleTheme } from "../lib/theme.js";
import { openDialog } from "./dialog.js";
import { HealthBanner } from "./health.js";
import { Icon, IconButton } from "./icon.js";
import { focusMain, Help, useShortcuts } from "./keyboard.js";
import { Badge } from "./text.js";

const sections = ["overview", "messages", "failures", "groups", "schedules", "limits"];

function Navigation({ view, queue, status }) {
  // The lists share their choice of queue. A message's queue is not a choice.
  if (view === "message") [view, queue] = ["messages", ""];
  const failed = status ? sum(inScope(status, queue), "failed") : 0;
  const item = (name, i) => html`
    <a
      href=${link(name, name === "overview" ? {} : { queue })}
      aria-current=${name === view && "page"}
      aria-keyshortcuts=${i + 1}
    >
      <${Icon} name=${name} />
      ${capitalize(name)}
      ${
        name === "failures" &&
        failed > 0 &&
        html`
          <${Badge} state="failed" text=${compact(failed)} />
        `
      }
    </a>
  `;
  return html`
    <nav class="sidebar" aria-label="Sections">
      <div class="brand wide">
        <img src="assets/logo.svg" alt="" />
        Holdfast
      </div>
      ${sections.map(item)}
      ${
        status &&
        html`
          <small class="wide" title=${status.store}>
            <div>${status.location}</div>
            ${`Revision ${status.revision}`}
          </small>
        `
      }
    </nav>
  `;
}

function Search() {
  function submit(event) {
    event.preventDefault();
    navigate(link("messages", { q: event.target.elements.search.value.trim() }));
    event.target.reset();
    focusMain();
  }
  return html`
    <form class="search" role="search" onSubmit=${submit}>
      <${Icon} name="search" />
      <input
        id="search"
        type="search"
        autocomplete="off"
        aria-label="Search all messages"
        placeholder="Search ID, key or error"
      />
      <kbd class="wide">/</kbd>
    </form>
  `;
}

function Freshness({ error }) {
  const on = autoRefresh.use();
  const [state, text] = error
    ? ["failed", "Out of date"]
    : on
      ? ["completed", "Live"]
      : ["warning", "Auto-refresh off"];
  return html`
    <span class="dot wide ${state}">${text}</span>
    <${IconButton}
      class="wide"
      icon=${on ? "pause" : "play"}
      label=${on ? "Stop auto-refresh" : "Start auto-refresh"}
      onClick=${() => autoRefresh.set(!on)}
    />
  `;
}

export function Shell({ view, queue, status, children }) {
  useShortcuts();
  useLayoutEffect(() => {
    focusMain();
    scrollTo(0, 0);
  }, [view]);
  return html`
    <${Navigation} view=${view} queue=${queue} status=${status.data} />
    <header class="topbar">
      <${Search} />
      <div class="actions">
        ${
          status.data?.read_only &&
          html`
            <${Badge} state="scheduled" text="read-only" />
          `
        }
        <${Freshness} error=${status.error} />
        <${IconButton}
          icon="theme"
          label="Switch theme"
          aria-keyshortcuts="t"
          onClick=${toggleTheme}
        />
        <${IconButton}
          icon="keyboard"
          label="Keyboard shortcuts"
          class="wide"
          aria-keyshortcuts="?"
          onClick=${() => openDialog(Help)}
        />
        ${
          session.get().id &&
          html`
            <${IconButton} icon="logout" label="Log out" onClick=${logOut} />
          `
        }
      </div>
    </header>
    <main tabindex="-1" class=${status.error ? "outdated" : ""}>
      <${HealthBanner} />
      ${children}
    </main>
  `;
}
