import { compact, number } from "../lib/format.js";
import { html, useLayoutEffect, useRef } from "../lib/html.js";
import { theme } from "../lib/theme.js";
import uPlot from "../third_party/uplot.js";

const height = 170;

const clock = (seconds, timeStyle) =>
  new Date(seconds * 1000).toLocaleTimeString(undefined, { timeStyle, hourCycle: "h23" });

// The legend shows the values under the pointer, or else the latest ones.
const legend = (format) => (plot, value, column, index) => {
  const shown = index == null ? plot.data?.[column]?.at(-1) : value;
  return shown == null ? "–" : format(shown);
};

function options(element, series) {
  const style = getComputedStyle(element);
  const axis = { stroke: style.color, font: `11px ${style.fontFamily}`, ticks: { show: false } };
  const times = (plot, ticks, index, space, step) =>
    ticks.map((tick) => clock(tick, step < 60 ? "medium" : "short"));
  const line = ({ label, color }) => {
    const stroke = style.getPropertyValue(`--${color}`);
    return {
      label,
      stroke,
      fill: `${stroke}14`,
      width: 1.75,
      points: { show: false },
      value: legend(number),
    };
  };
  return {
    width: element.clientWidth,
    height,
    cursor: { y: false, drag: { x: false } },
    scales: { y: { range: (plot, min, max) => [0, Math.max(1, max * 1.1)] } },
    axes: [
      { ...axis, size: 26, space: 80, grid: { show: false }, values: times },
      {
        ...axis,
        size: 44,
        grid: { stroke: "#8882", width: 1 },
        values: (plot, ticks) => ticks.map(compact),
      },
    ],
    series: [{ label: "At", value: legend((time) => clock(time, "medium")) }, ...series.map(line)],
  };
}

/** Plots columns of /v1/history. A series is { field, label, color }. */
export function Chart({ history, series }) {
  const element = useRef();
  const plot = useRef();
  const data = [history.time, ...series.map(({ field }) => history[field])];

  useLayoutEffect(() => {
    plot.current = new uPlot(options(element.current, series), data, element.current);
    const observer = new ResizeObserver(([{ contentRect }]) =>
      plot.current.setSize({ width: contentRect.width, height }),
    );
    observer.observe(element.current);
    return () => {
      observer.disconnect();
      plot.current.destroy();
    };
  }, [theme.use()]);
  useLayoutEffect(() => plot.current.setData(data), [history]);

  return html`
    <div class="chart" ref=${element} />
  `;
}
