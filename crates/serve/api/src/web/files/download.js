import{t as e}from"./files.js";import{Pt as t}from"./app.js";function n(n,r){if(r===`txt`)return n.map(e=>e.text).join(`
`)+`
`;if(r===`json`)return n.map(e=>({time:new Date(e.ms).toISOString(),timestamp_ns:e.ns,line:e.text,...e.labels,...e.metadata,...e.parsed})).map(e=>JSON.stringify(e)).join(`
`)+`
`;let i=n.map(e=>({...e.labels,...e.metadata,...e.parsed})),a=[...new Set(i.flatMap(e=>Object.keys(e)))].sort(),o=n.map((e,n)=>[t(e.ms,`UTC`),e.text,...a.map(e=>i[n]?.[e]??``)]);return e([[`time`,`line`,...a],...o])}export{n as fileOf};