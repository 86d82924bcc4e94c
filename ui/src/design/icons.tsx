// The page's few icons, so that it needs no icon library.
const paths = {
  overview: 'M3 12h4l3-8 4 16 3-8h4',
  services: 'M4 4h7v7H4zM13 4h7v7h-7zM4 13h7v7H4zM13 13h7v7h-7z',
  tasks: 'M4 6h2M4 12h2M4 18h2M9 6h11M9 12h11M9 18h11',
  jobs: 'M4 6h16v14H4zM4 10h16M8 3v5M16 3v5M9 15l2 2 4-4',
  secrets: 'M5 11h14v10H5zM8 11V7a4 4 0 0 1 8 0v4M12 15v2',
  images: 'M3 7h18v11H3zM8 10v5M12 10v5M16 10v5',
  more: 'M4 7h16M4 12h16M4 17h16',
  volume: 'M4 6c0-4 16-4 16 0s-16 4-16 0v12c0 4 16 4 16 0V6M4 12c0 4 16 4 16 0',
  fold: 'M9.5 7l5 5-5 5',
  alerts: 'M6 17v-6a6 6 0 0 1 12 0v6M4 17h16M10 21h4',
  nodes: 'M4 4h16v6H4zM4 14h16v6H4zM7.5 7h.01M7.5 17h.01',
  shares: 'M11 5a8 8 0 1 0 8 8h-8zM14.5 2.5v7h7a7.5 7.5 0 0 0-7-7',
  efficiency: 'M4.5 18a9 9 0 1 1 15 0M12 14l4-5',
  traffic: 'M3 12h7c4 0 3-6 7-6h4M10 12c4 0 3 6 7 6h4M18 3l3 3-3 3M18 15l3 3-3 3',
  catalog: 'M12 3 20 7.5v9L12 21l-8-4.5v-9zM4 7.5l8 4.5 8-4.5M12 12v9',
  activity: 'M12 3a9 9 0 1 0 0 18 9 9 0 0 0 0-18M12 7v5l3.5 2',
  people:
    'M9 4a4 4 0 1 0 0 8 4 4 0 0 0 0-8M2 20c0-4 3-6 7-6s7 2 7 6M16 4.5a4 4 0 0 1 0 7M18.5 14.5c2 .8 3.5 2.6 3.5 5.5',
  sun: 'M12 8a4 4 0 1 0 0 8 4 4 0 0 0 0-8M12 2v3M12 19v3M2 12h3M19 12h3M5 5l2 2M17 17l2 2M5 19l2-2M17 7l2-2',
  moon: 'M20 14.5A8.5 8.5 0 0 1 9.5 4 8.5 8.5 0 1 0 20 14.5',
  auto: 'M12 3a9 9 0 1 0 0 18zM12 3a9 9 0 0 1 0 18',
  external: 'M14 4h6v6M20 4l-9 9M18 13v7H4V6h7',
  search: 'M11 4a7 7 0 1 0 0 14 7 7 0 0 0 0-14M16 16l5 5',
}

export function Icon({ name }: { name: keyof typeof paths }) {
  return (
    <svg
      className="icon"
      viewBox="0 0 24 24"
      width="18"
      height="18"
      fill="none"
      stroke="currentColor"
      strokeWidth="1.75"
      strokeLinecap="round"
      strokeLinejoin="round"
      aria-hidden="true"
    >
      <path d={paths[name]} fill={name === 'auto' ? 'none' : undefined} />
    </svg>
  )
}

export function Logo() {
  return (
    <svg className="logo" viewBox="0 0 24 24" width="26" height="26" aria-hidden="true">
      <rect className="logo-back" width="24" height="24" rx="6" />
      <g className="logo-dots">
        <circle cx="8" cy="8" r="2.2" />
        <circle cx="16" cy="8" r="2.2" opacity=".65" />
        <circle cx="8" cy="16" r="2.2" opacity=".65" />
        <circle cx="16" cy="16" r="2.2" />
      </g>
    </svg>
  )
}
